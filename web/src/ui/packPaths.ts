/** Directory of a pack's revision on a node, at the start of a word. */
const REVISION = /(?<![^\s"'(=])\/[^\s"']*\/\.content\/([\w-]+)\/(?:at-)?[0-9a-f]+\//g;
/** Directory of a pack in a frame of a Python traceback. */
const FRAME = /(?<=File ")\/[^"\n]*?\/packs\/([\w-]+)\/(?=(?:actions|sensors|lib)\/)/g;

/** Replaces the paths at which a node keeps the files of packs by `PACK/…`. */
export function shortenPackPaths(text: string): string {
  return text.replace(REVISION, "$1/").replace(FRAME, "$1/");
}

/** Replaces the internal address of an uploaded pack, which may be cut short, by words. */
export function nameUploads(text: string): string {
  return text.replace(/squall:\/\/uploads\/\w*/g, "uploaded pack");
}
