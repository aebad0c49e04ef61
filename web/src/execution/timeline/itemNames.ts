import type { Row } from "../../api/executions.ts";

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

type Item = Pick<Row, "about" | "hosts">;

/** Like `itemNamer`, but names the items by their hosts if each has one of its own. */
export function rowNamer(items: Item[]): (item: Item) => string {
  const hostOf = ({ hosts }: Item): string | undefined => (hosts?.length === 1 ? hosts[0] : undefined);
  const hosts = new Set(items.flatMap(item => hostOf(item) ?? []));
  const abouts = new Set(items.map(item => item.about));
  const byAbout = itemNamer(items.map(item => item.about));
  // The attempts of an item have the same parameters.
  return item => (hosts.size >= abouts.size && hostOf(item)) || byAbout(item.about);
}
