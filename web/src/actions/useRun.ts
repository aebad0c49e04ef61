import { useMutation } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { type RunOptions, runAction } from "../api/actions.ts";
import { checkPermissions } from "../api/permissions.ts";
import { randomName } from "../platform.ts";
import { useSession } from "../session.ts";

/** Returns the mutation that runs an action, and then opens the execution's page if the user may view it. A double click runs it once. */
export function useRun(ref: string) {
  const navigate = useNavigate();
  const { isAdmin } = useSession().user;
  const [key, setKey] = useState(randomName);
  return useMutation({
    mutationFn: async (options: RunOptions) => {
      const { id } = await runAction(ref, options, key);
      const check = { permission: "execution_view", uid: `execution:${id}` };
      const [canView] = isAdmin ? [true] : await checkPermissions([check]).catch(() => [true]);
      return { id, canView };
    },
    onSuccess: ({ id, canView }) =>
      canView ? navigate({ to: "/executions/$id", params: { id }, search: {} }) : setKey(randomName()),
    onError: () => setKey(randomName()),
  });
}
