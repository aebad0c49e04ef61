import type { ReactNode } from "react";
import type { Change } from "../../definitions/changes.ts";
import type { Path, Source } from "../../definitions/source.ts";
import { usePoolChoices } from "../../pools/usePools.ts";
import type { TaskDetail } from "../analysis/analyze.ts";
import { OPTIONS, type Option, optionOf, parseOption, textOfValue } from "../fields.ts";
import type { FormProps } from "./form.ts";
import { ValueField } from "./ValueField.tsx";

/** A task's join, items, timing, retries and pool. */
export function OptionFields({ task, editing, scopeAt }: FormProps): ReactNode {
  const pools = usePoolChoices().map(pool => pool.name);
  const scopeOf = ({ path }: Option) => {
    if (path[0] === "join") return undefined;
    if (path[0] === "pool") return scopeAt("action");
    return scopeAt(path[1] === "when" || path[1] === "until" ? "after" : "before");
  };
  return OPTIONS.map(option => (
    <ValueField
      key={option.name}
      label={option.name}
      about={option.about}
      value={textOfValue(optionOf(task.data, option.path))}
      choices={option.path[0] === "pool" && pools.length > 0 ? pools : option.choices}
      scope={scopeOf(option)}
      onCommit={text => editing.edit(source => setOption(source, task, option, text))}
    />
  ));
}

function setOption(source: Source, task: TaskDetail, option: Option, text: string): Change {
  const path: Path = ["tasks", task.name, ...option.path];
  const value = (option.parse ?? parseOption)(text);
  // Items alone may be written without a mapping around them.
  const short = option.path.length > 1 ? task.data[String(option.path[0])] : undefined;
  if (typeof short === "string") {
    const isItems = option.path[1] === "items";
    const above = path.slice(0, -1);
    if (isItems) return text ? source.set(above, text) : source.remove(above, 2);
    return source.set(above, { items: short, [String(option.path[1])]: value });
  }
  return text ? source.set(path, value) : source.remove(path, 2);
}
