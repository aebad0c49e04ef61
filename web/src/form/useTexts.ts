import { useEffect, useState } from "react";
import { parseJson, toJson } from "../api/json.ts";
import { keep, readKept } from "../ui/kept.ts";
import { type Field, textsOf } from "./fields.ts";

type Texts = Record<string, string>;

interface Options {
  fields: Field[];
  initial: Record<string, unknown>;
  /** Name under which the texts survive a reload of the page, except for secrets. */
  keptAs: string | undefined;
  /** The form was sent, so its texts aren't needed any more. */
  isSent: boolean;
}

/** What is typed into the fields of a form. */
export interface TypedTexts {
  texts: Texts;
  set: (name: string, text: string) => void;
  /** Names of the fields with texts from before a reload. */
  restored: ReadonlySet<string>;
  /** Something is different from the values that the form began with. */
  isChanged: boolean;
  /** Takes back what was typed. */
  reset: () => void;
}

export function useTexts({ fields, initial, keptAs, isSent }: Options): TypedTexts {
  const first = textsOf(fields, initial);
  const [kept] = useState(() => (keptAs ? keptTexts(keptAs) : {}));
  const [known, setTexts] = useState<Texts>(() => ({ ...first, ...kept }));
  // A form gains fields when the user's permissions arrive.
  const texts = { ...first, ...known };
  const changed = fields.filter(field => texts[field.name] !== first[field.name]);
  const plain = changed.filter(field => field.kind !== "secret").map(({ name }) => [name, texts[name]]);
  const text = isSent ? "[]" : toJson(plain);
  useEffect(() => {
    if (keptAs) keep(keptAs, text === "[]" ? null : Object.fromEntries(parseJson<[string, string][]>(text)));
  }, [keptAs, text]);
  return {
    texts,
    set: (name, text) => setTexts(old => ({ ...old, [name]: text })),
    restored: new Set(Object.keys(kept)),
    isChanged: changed.length > 0,
    reset: () => setTexts(first),
  };
}

function keptTexts(name: string): Texts {
  const kept = readKept(name);
  const entries = typeof kept === "object" && kept !== null ? Object.entries(kept) : [];
  return Object.fromEntries(entries.filter(([, text]) => typeof text === "string"));
}
