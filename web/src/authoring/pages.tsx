import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link, useLocation } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { teamsQuery } from "../access/queries.ts";
import { ApiError } from "../api/request.ts";
import { getScript } from "../api/scriptActions.ts";
import { actionQuery } from "../catalog/actions.ts";
import { BUNDLED_PACKS } from "../catalog/packState.ts";
import { FIRST_PACK, preferredPack } from "../catalog/preferredPack.ts";
import { usePacksFor } from "../catalog/usePacksFor.ts";
import { useCanEdit } from "../permissions.ts";
import { useSession } from "../session.ts";
import { maintainedTeams } from "../teams.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { ScriptEditor } from "./ScriptEditor.tsx";
import "./authoring.css";

export function NewActionPage(): ReactNode {
  const { user } = useSession();
  const packs = usePacksFor("action");
  const maintained = maintainedTeams(user);
  const teams = useQuery({ ...teamsQuery, enabled: maintained.length > 0 });
  if (teams.isLoading) return <Skeleton />;
  const ofTeams = teams.data?.flatMap(team => (maintained.includes(team.name) && team.packs) || []) ?? [];
  const own = [...ofTeams, ...packs].find(
    pack => /^\w+$/.test(pack) && pack !== "default" && !BUNDLED_PACKS.has(pack),
  );
  const usual = (!user.isAdmin && own) || FIRST_PACK;
  const pack = preferredPack() === "default" ? usual : preferredPack();
  return (
    <div className="page">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/actions">Actions</Link>
        </nav>
        <h1>New action</h1>
      </header>
      <ScriptEditor
        key={usual}
        initial={{ action: { pack, name: "", script: "", parameters: [], sudo: false }, version: null }}
        packs={packs}
      />
    </div>
  );
}

const route = getRouteApi("/actions/$ref/edit");

export function EditActionPage(): ReactNode {
  const { ref } = route.useParams();
  const { hash } = useLocation();
  const canEdit = useCanEdit(ref);
  const { data, error, refetch } = useQuery({
    queryKey: ["script", ref],
    queryFn: ({ signal }) => getScript(ref, signal),
    enabled: canEdit === true,
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });
  const content = (): ReactNode => {
    if (data) return <ScriptEditor key={ref} initial={data} packs={null} startsAtTrial={hash === "try"} />;
    if (canEdit === false) return <Notice title="You don't have permission to edit this action" />;
    if (error instanceof ApiError && error.status === 400)
      return <FileLinks action={ref} reason={error.message} />;
    return error ? <Failure error={error} retry={refetch} /> : <Skeleton />;
  };
  return (
    <div className="page">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/actions/$ref" params={{ ref }}>
            {ref}
          </Link>
        </nav>
        <h1>Edit action</h1>
      </header>
      {content()}
    </div>
  );
}

function FileLinks({ action, reason }: { action: string; reason: string }): ReactNode {
  const { data } = useQuery(actionQuery(action));
  return (
    <Notice title="The form can't show this action">
      <p>{reason}</p>
      {data &&
        [`actions/${data.entry_point}`, data.metadata_file].filter(Boolean).map(file => (
          <Link
            key={file}
            className="button"
            to="/packs/$ref"
            params={{ ref: data.pack }}
            search={{ show: "files", file }}
          >
            {file}
          </Link>
        ))}
    </Notice>
  );
}
