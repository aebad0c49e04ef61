type Fields = Record<string, unknown>;

/** Returns what an installation says about itself: workflows put it into `output`. */
function outputOf(result: unknown): Fields {
  const fields = (result ?? {}) as Fields;
  const inner = fields.output ?? fields.result ?? fields;
  return typeof inner === "object" && inner !== null ? (inner as Fields) : {};
}

function textsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

/** Returns the refs of the packs that were installed, dependencies included. */
export function installedPacks(result: unknown): string[] {
  return textsOf(outputOf(result).packs_list);
}

export function installWarnings(result: unknown): string[] {
  return textsOf(outputOf(result).warning_list);
}

/** Returns the heading for an installation from these sources. */
export function titleOf(sources: unknown): string {
  const text = textsOf(sources).join(", ");
  const [, pack, revision] = /^squall:\/\/packs\/([\w-]+)(\/\w+)?$/.exec(text) ?? [];
  return pack ? `${revision ? "Roll back" : "Update"} ${pack}` : `Install ${text || "packs"}`;
}
