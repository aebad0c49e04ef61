import { type ReactNode, useState } from "react";
import type { BulkSelection } from "../api/bulk.ts";
import type { Row } from "../api/executions.ts";
import { uidOf, usePermissions } from "../permissions.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { ManyDialog } from "../ui/ManyDialog.tsx";
import { BulkDialog } from "./bulk/BulkDialog.tsx";
import type { ListSearch } from "./search.ts";
import {
  everythingIn,
  kindsIn,
  MAX_SELECTED,
  OPERATIONS,
  type Operation,
  operationsFor,
} from "./selection.ts";

interface Props {
  search: ListSearch;
  /** The selected rows; all that are loaded if `isAll`. */
  rows: Row[];
  /** Everything that matches is selected. */
  isAll: boolean;
  /** Number of rows that match; `null` if it isn't known. */
  total: number | null;
  onClear: () => void;
}

/** A change that somebody has asked for. */
interface Asked {
  operation: Operation;
  /** What the server is to change; `null` for few rows, which are changed one by one. */
  selection: BulkSelection | null;
}

/** What can be done with the selected rows. */
export function SelectionBar({ search, rows, isAll, total, onClear }: Props): ReactNode {
  const [asked, setAsked] = useState<Asked | null>(null);
  const count = isAll ? (total ?? rows.length) : rows.length;
  const close = (): void => setAsked(null);
  const ask = (operation: Operation): void => {
    const isLong = isAll || rows.length > MAX_SELECTED;
    const chosen = isAll ? everythingIn(search, rows, Date.now()) : { ids: rows.map(row => row.id) };
    setAsked({ operation, selection: isLong ? chosen : null });
  };
  return (
    <section className="selection" aria-label="Selected executions">
      <b role="status">{count.toLocaleString("en")} selected</b>
      {operationsFor(isAll ? kindsIn(search) : rows).map(name => (
        <button key={name} type="button" className="button" onClick={() => ask(name)}>
          {OPERATIONS[name].name}
        </button>
      ))}
      {!isAll && (
        <CopyButton text={() => rows.map(row => row.id).join("\n")} name="Copy IDs" word="Copy IDs" />
      )}
      <button type="button" className="button quiet" onClick={onClear}>
        Clear selection
      </button>
      {asked?.selection && (
        <BulkDialog change={asked.operation} selection={asked.selection} selected={count} onClose={close} />
      )}
      {asked && !asked.selection && <Confirm operation={asked.operation} rows={rows} onClose={close} />}
    </section>
  );
}

interface ConfirmProps {
  operation: Operation;
  rows: Row[];
  onClose: () => void;
}

/** Changes those of the rows on which the user may do it. */
function Confirm({ operation, onClose, ...props }: ConfirmProps): ReactNode {
  const { name, permission, fits, run } = OPERATIONS[operation];
  // What happens meanwhile doesn't change what was asked for.
  const [rows] = useState(props.rows);
  const possible = rows.filter(fits);
  const actions = [...new Set(possible.map(row => row.action))];
  const allowed = usePermissions(actions.map(action => ({ permission, uid: uidOf("action", action) })));
  if (!allowed) return null;
  const chosen = possible.filter(row => allowed[actions.indexOf(row.action)]);
  return (
    <ManyDialog
      name={name}
      kind={["execution", "executions"]}
      items={chosen}
      change={row => run(row.id)}
      nameOf={row => `${row.action} ${row.id}`}
      onClose={onClose}
    >
      {possible.length < rows.length && <p>Skipping {rows.length - possible.length}: not applicable.</p>}
      {chosen.length < possible.length && (
        <p>Skipping {possible.length - chosen.length}: you don't have permission.</p>
      )}
    </ManyDialog>
  );
}
