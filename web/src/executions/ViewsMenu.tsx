import { Link } from "@tanstack/react-router";
import { type FormEvent, memo, type ReactNode, useState } from "react";
import type { View } from "../api/settings.ts";
import { useSettings, useSettingsChange } from "../settings/useSettings.ts";
import { Icon } from "../ui/Icon.tsx";
import { Menu } from "../ui/Menu.tsx";
import type { ListSearch } from "./search.ts";

/** Lists that the user has saved under a name. Others get one by its address. */
export const ViewsMenu = memo(function ViewsMenu({ search }: { search: ListSearch }): ReactNode {
  return (
    <>
      <button type="button" className="button quiet" popoverTarget="views-menu">
        <Icon name="book" /> Views
      </button>
      <Menu id="views-menu" className="list-menu">
        <Views search={search} />
      </Menu>
    </>
  );
});

function Views({ search }: { search: ListSearch }): ReactNode {
  const settings = useSettings();
  const changing = useSettingsChange();
  const [name, setName] = useState("");
  const change = (how: (views: View[]) => View[]): void =>
    changing.mutate(old => ({ ...old, views: how(old.views) }));
  const save = (event: FormEvent): void => {
    event.preventDefault();
    const view: View = { name: name.trim(), search: { ...search } };
    if (!view.name) return;
    change(views => [...views.filter(other => other.name !== view.name), view]);
    setName("");
  };
  const views = settings?.views ?? [];
  return (
    <>
      {views.length === 0 && <p>Save the current filters as a view.</p>}
      <ul className="views">
        {views.map(view => (
          <li key={view.name}>
            <Link to="/executions" search={view.search as ListSearch} activeOptions={{ exact: true }}>
              {view.name}
            </Link>
            <button
              type="button"
              className="button quiet"
              aria-label={`Delete ${view.name}`}
              onClick={() => change(views => views.filter(other => other.name !== view.name))}
            >
              <Icon name="close" />
            </button>
          </li>
        ))}
      </ul>
      <form onSubmit={save}>
        <input
          className="input"
          aria-label="View name"
          placeholder="Name"
          value={name}
          onChange={event => setName(event.target.value)}
        />
        <button type="submit" className="button" disabled={changing.isPending}>
          Save
        </button>
      </form>
      {changing.error && <p role="alert">{changing.error.message}</p>}
    </>
  );
}
