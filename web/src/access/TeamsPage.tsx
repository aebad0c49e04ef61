import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { getRouteApi } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { deleteTeam, type Team } from "../api/teams.ts";
import { useSession } from "../session.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { hasWords } from "../ui/words.ts";
import { Header } from "./Header.tsx";
import { teamsQuery } from "./queries.ts";
import { RbacOffer } from "./RbacSwitch.tsx";
import { TeamForm } from "./TeamForm.tsx";
import { TEAM_FIELDS, valuesOf } from "./teamFields.ts";

const route = getRouteApi("/access/teams");

/** The teams with their members and resources. Administrators can change them. */
export function TeamsPage(): ReactNode {
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const { isAdmin } = useSession().user;
  const { data, error, isPending, refetch } = useQuery(teamsQuery);
  const [isAdding, setAdding] = useState(false);
  const found = data?.filter(team => hasWords(q, Object.values(valuesOf(team)).map(String)));
  return (
    <div className="page">
      <Header>
        <SearchField
          name="Search teams"
          placeholder="Name, member or pack"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
        {isAdmin && data && (
          <button type="button" className="button primary" onClick={() => setAdding(true)}>
            <Icon name="plus" /> New team
          </button>
        )}
      </Header>
      <RbacOffer />
      {isPending && <Skeleton />}
      {error && <Failure error={error} retry={refetch} />}
      {isAdding && (
        <section className="team" aria-label="New team">
          <h2>New team</h2>
          <TeamForm team={null} onClose={() => setAdding(false)} />
        </section>
      )}
      {found?.length === 0 && !isAdding && (
        <Notice title={q ? `No teams match "${q}"` : "No teams yet"}>
          <p>A team owns packs, keys and webhooks. Its members see nothing of other teams.</p>
        </Notice>
      )}
      {found?.map(team => (
        <TeamCard key={team.name} team={team} canChange={isAdmin} />
      ))}
    </div>
  );
}

function TeamCard({ team, canChange }: { team: Team; canChange: boolean }): ReactNode {
  const client = useQueryClient();
  const [mode, setMode] = useState<"view" | "edit" | "delete">("view");
  const close = (): void => setMode("view");
  const deleting = useMutation({
    mutationFn: () => deleteTeam(team.name),
    onSuccess: () => client.invalidateQueries(teamsQuery),
  });
  return (
    <section className="team" aria-label={team.name}>
      <header className="buttons">
        <h2>{team.name}</h2>
        {canChange && mode !== "edit" && (
          <>
            <button type="button" className="button end" onClick={() => setMode("edit")}>
              <Icon name="edit" /> Edit
            </button>
            <button type="button" className="button quiet" onClick={() => setMode("delete")}>
              Delete
            </button>
          </>
        )}
      </header>
      {mode === "edit" ? <TeamForm team={team} onClose={close} /> : <Facts team={team} />}
      {mode === "delete" && (
        <Confirm
          title={`Delete team ${team.name}?`}
          action="Delete"
          typed={team.name}
          isPending={deleting.isPending}
          error={deleting.error}
          onConfirm={deleting.mutate}
          onClose={close}
        >
          <p>
            Its members lose their access. Its packs and keys stay, and the team's limits no longer apply to
            their rules and sensors.
          </p>
        </Confirm>
      )}
    </section>
  );
}

function Facts({ team }: { team: Team }): ReactNode {
  const values = valuesOf(team);
  return (
    <dl>
      {TEAM_FIELDS.map(({ name, schema }) => {
        const text = [values[name] ?? []].flat().join(name === "offers" ? "; " : ", ");
        return (
          name !== "name" &&
          text && (
            <div key={name}>
              <dt>{schema.title}</dt>
              <dd>{text}</dd>
            </div>
          )
        );
      })}
    </dl>
  );
}
