import { useMutation } from "@tanstack/react-query";
import { useRouter } from "@tanstack/react-router";
import { memo, type ReactNode, useEffect, useRef, useState } from "react";
import { saveFile } from "../platform.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Menu } from "../ui/Menu.tsx";
import { COLUMNS, changeColumn, moveColumnUp, useColumns } from "./columns.ts";
import { exportRows, type Format } from "./export.ts";
import { fixTimes, type ListSearch, toFilter } from "./search.ts";

/** Which columns the list has, the list as a file, and as a link. */
export const ListMenu = memo(function ListMenu({ search }: { search: ListSearch }): ReactNode {
  return (
    <>
      <button type="button" className="button quiet" popoverTarget="list-menu">
        <Icon name="menu" /> Columns and export
      </button>
      <Menu id="list-menu" className="list-menu">
        <Columns />
        <Export search={search} />
        <Share search={search} />
      </Menu>
    </>
  );
});

function Columns(): ReactNode {
  const columns = useColumns();
  return (
    <fieldset>
      <legend>Columns</legend>
      {columns.map(({ name, isShown, width }, index) => (
        <div key={name} className="column">
          <label>
            <input
              type="checkbox"
              checked={isShown}
              onChange={event => changeColumn(name, { isShown: event.target.checked })}
            />
            {COLUMNS[name]}
          </label>
          <input
            type="range"
            aria-label={`Width of ${COLUMNS[name]}`}
            min={MIN_WIDTH}
            max={MAX_WIDTH}
            step={10}
            value={width ?? DEFAULT_WIDTH}
            onChange={event => changeColumn(name, { width: Number(event.target.value) })}
          />
          <button
            type="button"
            className="button quiet"
            title={`Move ${COLUMNS[name]} left`}
            aria-label={`Move ${COLUMNS[name]} left`}
            disabled={index === 0}
            onClick={() => moveColumnUp(name)}
          >
            <Icon name="up" />
          </button>
        </div>
      ))}
    </fieldset>
  );
}

/** Widths of columns in pixels. */
const MIN_WIDTH = 60;
const DEFAULT_WIDTH = 160;
const MAX_WIDTH = 800;

/** A link that shows others the same, whenever they open it. */
function Share({ search }: { search: ListSearch }): ReactNode {
  const router = useRouter();
  const link = (): string =>
    location.origin + router.buildLocation({ to: "/executions", search: fixTimes(search, Date.now()) }).href;
  return <CopyButton text={link} name="Copy link with absolute time range" word="Copy link" />;
}

function Export({ search }: { search: ListSearch }): ReactNode {
  const [count, setCount] = useState(0);
  const abort = useRef<AbortController>(null);
  useEffect(() => () => abort.current?.abort(), []);
  const running = useMutation({
    mutationFn: (format: Format) => {
      setCount(0);
      abort.current = new AbortController();
      return exportRows(toFilter(search, Date.now()), format, abort.current.signal, setCount);
    },
    onSuccess: (file, format) => saveFile(file, `executions.${format}`),
  });
  const isAborted = abort.current?.signal.aborted;
  return (
    <fieldset>
      <legend>Export all results</legend>
      {running.isPending ? (
        <button type="button" className="button" onClick={() => abort.current?.abort()}>
          Stop after {count.toLocaleString("en")} rows
        </button>
      ) : (
        <>
          <button type="button" className="button" onClick={() => running.mutate("csv")}>
            CSV
          </button>
          <button type="button" className="button" onClick={() => running.mutate("jsonl")}>
            JSON Lines
          </button>
        </>
      )}
      {running.error && !isAborted && <p role="alert">{running.error.message}</p>}
    </fieldset>
  );
}
