import { useMutation, useQueryClient } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { type Rule, saveRule, type Version } from "../api/rules.ts";
import { type Destination, keepInPack } from "../definitions/storage.ts";
import { randomName } from "../platform.ts";
import { type Draft, forgetDraft } from "./keptDraft.ts";
import { ruleQuery } from "./queries.ts";
import { fileValues } from "./ruleFile.ts";

/** Stores a draft. `onSaved` gets the rule that was sent, and the version that is stored now. */
export function useSaving(destination: Destination, onSaved: (sent: Rule, version: Version) => void) {
  const client = useQueryClient();
  const navigate = useNavigate();
  // A double click stores a new rule once.
  const [key, setKey] = useState(randomName);
  return useMutation({
    mutationFn: async ({ rule, base }: Draft) => {
      const { ref = "" } = await saveRule({ rule, tag: base.tag }, key);
      // The answer may have secrets in clear.
      const read = () => client.fetchQuery({ ...ruleQuery(ref), staleTime: 0 });
      await keepInPack(destination, async () => fileValues(rule, (await read()).rule, destination), !rule.id);
      return read();
    },
    onSuccess: async (version, { rule, base }) => {
      forgetDraft(base.rule.ref);
      const { ref = "" } = version.rule;
      if (ref === base.rule.ref) onSaved(rule, version);
      else await navigate({ to: "/rules/$ref", params: { ref } });
      await client.invalidateQueries({ queryKey: ["rules"] });
    },
    onError: () => setKey(randomName()),
  });
}
