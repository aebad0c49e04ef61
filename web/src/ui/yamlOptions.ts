/** Options with which the library reads and writes YAML as the server does, whose YAML 1.1 is that of PyYAML. */
import type { ScalarTag, Tags } from "yaml";

const PREFIX = "tag:yaml.org,2002:";

/** The library takes more plain texts for other types than the server does: `n`, `y`, `.`, `09` and `1e3`, for example. */
const SERVER_PATTERNS: Record<string, RegExp> = {
  bool: /..+/,
  int: /[-+]?(?:0(?:[bx].+|[0-7_]*)|[1-9].*)/,
  float: /(?:[-+]?\d[\d_:]*\.[\d_]*|\.\d[\d_]*)(?:[eE][-+]\d+)?|[-+]?\.[a-zA-Z]{3}/,
};

function narrow(tag: Tags[number]): Tags {
  if (typeof tag === "string" || !("test" in tag) || !tag.test) return [tag];
  const type = tag.tag.replace(PREFIX, "");
  // JSON has no dates, so they stay as they are written.
  if (type === "timestamp") return [];
  const pattern = SERVER_PATTERNS[type];
  return [pattern ? { ...tag, test: new RegExp(`^(?=(?:${pattern.source})$)${tag.test.source}`) } : tag];
}

/** Reads an integer as a `bigint` if a `number` would round it. */
function withLongIntegers(tag: Tags[number]): Tags[number] {
  if (typeof tag === "string" || tag.tag !== `${PREFIX}int`) return tag;
  const scalar = tag as ScalarTag;
  const resolve: ScalarTag["resolve"] = (text, onError, options) => {
    const value = scalar.resolve(text, onError, options);
    const isLong = Math.abs(Number(value)) > Number.MAX_SAFE_INTEGER;
    return isLong ? scalar.resolve(text, onError, { ...options, intAsBigInt: true }) : value;
  };
  return { ...scalar, resolve };
}

/** Writes `1e-7` as `1.0e-7`, which the server reads as a number. */
function withPoint(tag: Tags[number]): Tags[number] {
  if (typeof tag === "string" || !/:(int|float)$/.test(tag.tag)) return tag;
  const { stringify } = tag as ScalarTag;
  if (!stringify) return tag;
  return { ...(tag as ScalarTag), stringify: (...all) => stringify(...all).replace(/^(-?\d+)e/, "$1.0e") };
}

export const READING = {
  version: "1.1",
  customTags: (tags: Tags): Tags => tags.flatMap(narrow).map(withLongIntegers),
} as const;

/** Texts get quotes if the library or the server would read them as something else. */
export const WRITING = {
  version: "1.1",
  lineWidth: 0,
  customTags: (tags: Tags): Tags => tags.map(withPoint),
} as const;
