import { parseJson, toJson } from "../../api/json.ts";
import { useKeptText } from "../../ui/useKeptText.ts";

/** Returns the values of a form. Those that were changed survive a closed dialog and a reload, until `forget` is called. */
export function useDraft<T extends object>(name: string, initial: T) {
  const { text, set, forget } = useKeptText(name, "{}");
  const changed = parseJson<Partial<T>>(text);
  const draft: T = { ...initial, ...changed };
  return { draft, change: (values: Partial<T>): void => set(toJson({ ...changed, ...values })), forget };
}
