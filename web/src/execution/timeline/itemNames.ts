/** Splits a line of parameters into words and the separators between them. */
const split = (about: string): string[] => about.split(/([\s="',;[\]{}]+)/);

/**
 * Returns the function that names an item by the part of its parameters that differs between the items: `web2` for
 * `ping web2 -c 1`. The name is empty if the parameters don't tell the items apart.
 */
export function itemNamer(abouts: string[]): (about: string) => string {
  const all = abouts.map(split);
  const [first = []] = all;
  if (all.length <= 1) return about => about;
  const shortest = all.reduce((least, words) => Math.min(least, words.length), first.length);
  const isShared = (index: number): boolean => all.every(words => words.at(index) === first.at(index));
  let [start, end] = [0, 0];
  while (start < shortest && isShared(start)) start++;
  while (start + end < shortest && isShared(-1 - end)) end++;
  return about => {
    const words = split(about);
    return words
      .slice(start, words.length - end)
      .join("")
      .trim();
  };
}
