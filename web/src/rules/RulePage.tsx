import { useQuery } from "@tanstack/react-query";
import { getRouteApi } from "@tanstack/react-router";
import { type ReactNode, useMemo } from "react";
import { getTrigger } from "../api/events.ts";
import type { Version } from "../api/rules.ts";
import { preferredPack } from "../catalog/preferredPack.ts";
import { useZone } from "../time/zone.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { newRule } from "./draft.ts";
import { Editor } from "./Editor.tsx";
import { ruleQuery } from "./queries.ts";

const route = getRouteApi("/rules/$ref");
const newRoute = getRouteApi("/rules/new");

/** The form needs more room than a phone has. */
const isNarrow = (): boolean => matchMedia("(max-width: 40rem)").matches;

/** A stored rule, in its editor. */
export function RulePage(): ReactNode {
  const { ref } = route.useParams();
  const { as } = route.useSearch();
  const navigate = route.useNavigate();
  const rule = useQuery(ruleQuery(ref));
  if (rule.error && !rule.data) return <Failure error={rule.error} retry={rule.refetch} />;
  if (!rule.data) return <Skeleton />;
  return (
    <Editor
      key={ref}
      stored={rule.data}
      isText={as ? as === "yaml" : isNarrow()}
      onText={isText => void navigate({ search: { as: isText ? "yaml" : "form" }, replace: true })}
    />
  );
}

/** The editor for a new rule. The address may name its trigger. */
export function NewRulePage(): ReactNode {
  const { as, trigger: ref, type: typeRef = "" } = newRoute.useSearch();
  const zone = useZone();
  const navigate = newRoute.useNavigate();
  const trigger = useQuery({
    queryKey: ["trigger", ref],
    queryFn: ({ signal }) => (ref ? getTrigger(ref, signal) : null),
    staleTime: Number.POSITIVE_INFINITY,
  });
  const stored = useMemo((): Version => {
    // A cron timer without parameters would fire every second.
    const initial = typeRef === "core.st2.CronTimer" ? { crontab: "0 3 * * *", timezone: zone } : {};
    const { type = typeRef, parameters = initial } = trigger.data ?? {};
    const rule = newRule(preferredPack());
    return {
      rule: { ...rule, trigger: { type, parameters } },
      tag: null,
    };
  }, [trigger.data, typeRef, zone]);
  if (trigger.error) return <Failure error={trigger.error} retry={trigger.refetch} />;
  if (trigger.isPending) return <Skeleton />;
  return (
    <Editor
      key={ref}
      stored={stored}
      isText={as ? as === "yaml" : isNarrow()}
      onText={isText =>
        void navigate({ search: old => ({ ...old, as: isText ? "yaml" : "form" }), replace: true })
      }
    />
  );
}
