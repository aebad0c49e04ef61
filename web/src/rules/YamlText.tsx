import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import type { Rule } from "../api/rules.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { loadYaml, type Yaml } from "../ui/yaml.ts";
import { withWrittenPart, writtenPart, wrongShape } from "./draft.ts";

interface Props {
  rule: Rule;
  onChange: (rule: Rule) => void;
  /** Called with what is wrong with the text, or `null`. */
  onFault: (fault: string | null) => void;
}

/** The rule as YAML. A wrong text changes nothing of the rule. */
export function YamlText(props: Props): ReactNode {
  const yaml = useQuery({ queryKey: ["yaml"], queryFn: loadYaml, staleTime: Number.POSITIVE_INFINITY });
  if (yaml.error) return <Failure error={yaml.error} retry={yaml.refetch} />;
  return yaml.data ? <Text yaml={yaml.data} {...props} /> : <Skeleton />;
}

function Text({ yaml, rule, onChange, onFault }: Props & { yaml: Yaml }): ReactNode {
  const [text, setText] = useState(() => yaml.write(writtenPart(rule)));
  const [fault, setFault] = useState<string | null>(null);
  const take = (text: string): void => {
    setText(text);
    const read = readRule(yaml, text);
    const wrong = typeof read === "string" ? read : null;
    setFault(wrong);
    onFault(wrong);
    if (typeof read !== "string") onChange(withWrittenPart(rule, read));
  };
  return (
    <section className="rule-text" aria-label="Rule as YAML">
      <textarea
        className="input"
        aria-label="YAML"
        aria-invalid={fault !== null}
        spellCheck={false}
        value={text}
        onChange={event => take(event.target.value)}
      />
      {fault ? <p role="alert">{fault}</p> : <p>Comments aren't preserved when you save.</p>}
      <CopyButton text={text} name="Copy YAML" word="Copy" />
    </section>
  );
}

/** Returns the written part of a rule, or what is wrong with the text. */
function readRule(yaml: Yaml, text: string): Record<string, unknown> | string {
  try {
    const read = yaml.read(text);
    return wrongShape(read) ?? (read as Record<string, unknown>);
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
