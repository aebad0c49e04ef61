import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { packQuery, usePackSetup } from "../catalog/packs.ts";
import { useCanForPack } from "../permissions.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { Configuration } from "./Configuration.tsx";
import { Contents } from "./Contents.tsx";
import { Drift } from "./Drift.tsx";
import { Files } from "./Files.tsx";
import { PackIcon } from "./PackIcon.tsx";
import { PackNodes } from "./PackNodes.tsx";
import { RemoveButton } from "./RemoveButton.tsx";
import { Revisions } from "./Revisions.tsx";
import { type PackView, VIEWS } from "./search.ts";
import { UpdateButton } from "./UpdateButton.tsx";
import "./packs.css";

const route = getRouteApi("/packs/$ref");

/** A pack: what it contains, its configuration, its files and its former revisions. */
export function PackPage(): ReactNode {
  useBackKey("/packs");
  const { ref } = route.useParams();
  const { show = "contents", file, revision } = route.useSearch();
  const pack = useQuery(packQuery(ref));
  const missing = usePackSetup(ref)?.missing_config ?? [];
  const canConfigure = useCanForPack("pack_config", ref);
  const fault = blockingError(pack);
  if (fault) return <Failure error={fault} retry={pack.refetch} />;
  if (!pack.data) return <Skeleton />;
  const { version, author, description } = pack.data;
  const views = Object.keys(VIEWS) as PackView[];
  return (
    <div className="page">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/packs">Packs</Link>
        </nav>
        <PackIcon pack={ref} />
        <h1>{ref}</h1>
        <span className="quiet-text">
          {version}
          {author && ` by ${author}`}
        </span>
        <nav className="tabs" aria-label="Views">
          {views.map(view => (
            <Link
              key={view}
              to="/packs/$ref"
              params={{ ref }}
              search={{ show: view }}
              aria-current={view === show ? "true" : undefined}
            >
              {VIEWS[view]}
            </Link>
          ))}
        </nav>
        <UpdateButton pack={ref} />
        <RemoveButton pack={ref} />
        <p>{description}</p>
      </header>
      {missing.length > 0 && (
        <p className="callout">
          <b>Needs configuration.</b> Required options aren't set: {missing.join(", ")}.{" "}
          {canConfigure && show !== "config" && (
            <Link to="/packs/$ref" params={{ ref }} search={{ show: "config" }}>
              Configure
            </Link>
          )}
        </p>
      )}
      <Drift pack={ref} />
      {show === "contents" && (
        <>
          <PackNodes pack={ref} />
          <Contents pack={ref} />
        </>
      )}
      {show === "config" && (
        <section aria-label="Configuration" className="configuration">
          <Configuration pack={ref} />
        </section>
      )}
      {show === "files" && <Files pack={ref} path={file} />}
      {show === "revisions" && <Revisions pack={ref} selected={revision} />}
    </div>
  );
}
