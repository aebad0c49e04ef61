import { useMutation, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type FormEvent, type ReactNode, useState } from "react";
import { commandsOf, listAliases, matchCommand } from "../api/aliases.ts";
import { usePermissions } from "../permissions.ts";
import { ListLimit } from "../ui/ListLimit.tsx";

/** The chat commands that run an action, with a field to try what a command would run. */
export function ChatCommands({ action }: { action: string }): ReactNode {
  const [canList, canMatch] =
    usePermissions([{ permission: "action_alias_list" }, { permission: "action_alias_match" }]) ?? [];
  const aliases = useQuery({
    queryKey: ["aliases"],
    queryFn: ({ signal }) => listAliases(signal),
    enabled: canList === true,
    staleTime: 60_000,
  });
  const own = aliases.data?.filter(alias => alias.action_ref === action) ?? [];
  const limit = <ListLimit list={aliases.data} name="chat commands" />;
  if (own.length === 0) return limit;
  return (
    <section className="chat-commands" aria-label="Chat commands">
      <h2>Chat commands</h2>
      {limit}
      <ul>
        {own.flatMap(alias =>
          commandsOf(alias).map(command => (
            <li key={`${alias.ref} ${command}`}>
              <code>{command}</code>
              {!alias.enabled && " (disabled)"}
            </li>
          )),
        )}
      </ul>
      {canMatch && <Trial action={action} />}
    </section>
  );
}

function Trial({ action }: { action: string }): ReactNode {
  const [command, setCommand] = useState("");
  const matching = useMutation({ mutationFn: matchCommand });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    matching.mutate(command);
  };
  const found = matching.data;
  return (
    <form onSubmit={submit}>
      <input
        className="input"
        aria-label="Command to test"
        placeholder="Enter a chat command"
        value={command}
        onChange={event => {
          setCommand(event.target.value);
          matching.reset();
        }}
      />
      <button type="submit" className="button" disabled={command.trim() === "" || matching.isPending}>
        Test
      </button>
      <p role="status">
        {matching.error?.message}
        {found && found.actionalias.action_ref === action && (
          <>
            Would run this action. Matched format: <code>{found.display}</code>
          </>
        )}
        {found && found.actionalias.action_ref !== action && (
          <>
            Would run{" "}
            <Link to="/actions/$ref" params={{ ref: found.actionalias.action_ref }}>
              {found.actionalias.action_ref}
            </Link>
            . Matched format: <code>{found.display}</code>
          </>
        )}
      </p>
    </form>
  );
}
