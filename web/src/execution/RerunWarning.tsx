import { useQueries } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useSession } from "../session.ts";
import { workflowQuery } from "./queries.ts";

/** Returns the server's warning about a re-run that continues these workflows. */
export function useRerunWarning(workflows: string[]): string | undefined {
  const { isOlder } = useSession();
  const read = useQueries({ queries: [...new Set(workflows)].map(id => workflowQuery(id, isOlder)) });
  return read.map(({ data }) => data?.rerunWarning).find(Boolean);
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
