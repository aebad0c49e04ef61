/** Returns the page of the manual that redirects to a route's section, so that the UI needn't load the list of them. */
export function helpPage(route: string): string {
  return `help/${route.match(/\w+/g)?.join("-") ?? "overview"}.html`;
}
