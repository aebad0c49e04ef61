import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useSyncExternalStore } from "react";
import { signOut } from "../api/session.ts";
import { useSession } from "../session.ts";
import { describeRole } from "../teams.ts";
import { TIME_STYLES, timePreference } from "../time/style.ts";
import { useZone, zonePreference, zones } from "../time/zone.ts";
import { Icon } from "../ui/Icon.tsx";
import { forgetKept } from "../ui/kept.ts";
import { Menu } from "../ui/Menu.tsx";
import { THEMES, themePreference } from "./theme.ts";

/** Who is signed in, and the settings of this browser. */
export function UserMenu(): ReactNode {
  const { user } = useSession();
  const zone = useZone();
  return (
    <>
      <button type="button" className="user" popoverTarget="user-menu" title="Settings">
        <Icon name="user" />
        <span>
          {user.name}
          <small>{zone.replaceAll("_", " ")}</small>
        </span>
      </button>
      <Menu id="user-menu">
        <Settings />
      </Menu>
    </>
  );
}

function Settings(): ReactNode {
  const { user } = useSession();
  const zone = useZone();
  const times = useSyncExternalStore(timePreference.subscribe, timePreference.get);
  const theme = useSyncExternalStore(themePreference.subscribe, themePreference.get);
  const leaving = useMutation({
    mutationFn: signOut,
    // Nothing of this user stays in the page.
    onSuccess: () => {
      forgetKept();
      location.reload();
    },
  });
  return (
    <>
      <p>
        <b>{user.name}</b>
        <small>
          {user.roles.length > 0
            ? user.roles.map(describeRole).join(", ")
            : user.isAdmin
              ? "All permissions"
              : "No roles"}
        </small>
      </p>
      <label className="field">
        <span>Time zone</span>
        <select className="input" value={zone} onChange={event => zonePreference.set(event.target.value)}>
          {zones().map(name => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <label className="field">
        <span>Time format</span>
        <select className="input" value={times} onChange={event => timePreference.set(event.target.value)}>
          {Object.entries(TIME_STYLES).map(([style, name]) => (
            <option key={style} value={style}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <label className="field">
        <span>Theme</span>
        <select className="input" value={theme} onChange={event => themePreference.set(event.target.value)}>
          {THEMES.map(name => (
            <option key={name} value={name}>
              {{ system: "System", light: "Light", dark: "Dark" }[name]}
            </option>
          ))}
        </select>
      </label>
      <Link to="/access/users/$name" params={{ name: user.name }}>
        Your password, roles and sessions
      </Link>
      <a href="/docs" target="_blank" rel="noreferrer">
        API reference
      </a>
      {user.expires !== null && (
        <button
          type="button"
          className="button"
          disabled={leaving.isPending}
          onClick={() => leaving.mutate()}
        >
          Sign out
        </button>
      )}
    </>
  );
}
