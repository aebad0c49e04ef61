import { useQuery, useQueryClient } from "@tanstack/react-query";
import { useCallback } from "react";
import type { Inquiry } from "../api/inquiries.ts";
import type { Message } from "../live/connection.ts";
import { useLive } from "../live/live.ts";
import { inquiriesQuery } from "./queries.ts";

const NONE: Inquiry[] = [];

/** Returns what waits for an answer, if the user may see it. It is read again as soon as an inquiry begins or ends. */
export function useInquiries(canList: boolean): Inquiry[] {
  const client = useQueryClient();
  const onMessage = useCallback(
    (message: Message) => {
      // Only inquiries are ever pending.
      const hasAsked =
        message.kind === "rows" &&
        message.rows.some(row => row.phases.some(phase => phase.status === "pending"));
      if (canList && (hasAsked || message.kind === "lost")) void client.invalidateQueries(inquiriesQuery);
    },
    [client, canList],
  );
  useLive(onMessage);
  return useQuery({ ...inquiriesQuery, enabled: canList }).data ?? NONE;
}
