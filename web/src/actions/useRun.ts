import { useMutation } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { type RunOptions, runAction } from "../api/actions.ts";
import { randomName } from "../platform.ts";

/** Returns the mutation that runs an action, and then opens the execution's page. A double click runs it once. */
export function useRun(ref: string) {
  const navigate = useNavigate();
  const [key, setKey] = useState(randomName);
  return useMutation({
    mutationFn: (options: RunOptions) => runAction(ref, options, key),
    onSuccess: execution => navigate({ to: "/executions/$id", params: { id: execution.id }, search: {} }),
    onError: () => setKey(randomName()),
  });
}
