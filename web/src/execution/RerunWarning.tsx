import { useQueries } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { workflowQuery } from "./queries.ts";

/** Returns the server's warning about a re-run that continues these workflows from a task, such as `a.b`. */
export function useRerunWarning(workflows: string[], task = ""): string | undefined {
  const read = useQueries({ queries: [...new Set(workflows)].map(id => workflowQuery(id)) });
  const isNamed = (name: string): boolean => task.split(/[.[]/).includes(name);
  return read
    .filter(({ data }) => data?.rerunWarningTasks?.some(isNamed) ?? true)
    .map(({ data }) => data?.rerunWarning)
    .find(Boolean);
}

export function RerunWarning({ text }: { text: string | undefined }): ReactNode {
  return (
    text && (
      <p role="alert">
        <b>Warning:</b> {text}
      </p>
    )
  );
}
