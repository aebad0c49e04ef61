import { Link, useLocation, useMatches } from "@tanstack/react-router";
import { Fragment, type ReactNode, useRef, useState } from "react";
import { useInquiries } from "../inquiries/useInquiries.ts";
import { useLiveLists } from "../live/lists.ts";
import { useIsRunbookUser } from "../permissions.ts";
import { usePreferenceSync } from "../settings/useSettings.ts";
import { Icon } from "../ui/Icon.tsx";
import { Logo } from "../ui/Logo.tsx";
import { grouped, isBasic, useEntries } from "./entries.ts";
import { Health } from "./Health.tsx";
import { helpPage } from "./help.ts";
import { OlderNode } from "./OlderNode.tsx";
import { Palette } from "./Palette.tsx";
import { SavedWarnings } from "./SavedWarnings.tsx";
import { Shortcuts } from "./Shortcuts.tsx";
import { useTitle } from "./title.ts";
import { UserMenu } from "./UserMenu.tsx";
import { useRenewal } from "./useRenewal.ts";
import "./frame.css";
import "./palette.css";

/** What stands around every page: navigation, the state of the connection, the user's menu. */
export function Frame({ children }: { children: ReactNode }): ReactNode {
  const main = useRef<HTMLElement>(null);
  const pages = useRef<HTMLDivElement>(null);
  const closePages = (): void => {
    if (pages.current?.matches(":popover-open")) pages.current.hidePopover();
  };
  useRenewal();
  usePreferenceSync();
  useLiveLists();
  const path = useLocation({ select: location => location.pathname });
  useTitle(path);
  const route = useMatches({ select: matches => matches.at(-1)?.fullPath ?? "/" });
  const entries = useEntries();
  const [isExpanded, setExpanded] = useState(false);
  const isFolded = useIsRunbookUser() && !isExpanded;
  const shown = entries.filter(entry => !isFolded || isBasic(entry) || path.startsWith(entry.to));
  const inquiries = useInquiries(entries.some(entry => entry.to === "/inquiries"));
  // Others wait for an answer of somebody else.
  const asked = inquiries.filter(inquiry => inquiry.may_answer !== false).length;
  return (
    <div className="frame">
      <button type="button" className="skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <nav className="bar" aria-label="Pages">
        <Link to="/" className="brand" aria-label="Squall">
          <Logo />
          <span>Squall</span>
        </Link>
        <Palette />
        {/* On phones, the pages are in a menu. */}
        <button type="button" className="pages-button" popoverTarget="pages">
          <Icon name="menu" /> Menu <Count value={asked} />
        </button>
        <div id="pages" popover="auto" ref={pages}>
          {grouped(shown).map(([title, entries]) => (
            <Fragment key={title}>
              <p className="group-title">{title}</p>
              <ul>
                {entries.map(entry => (
                  <li key={entry.to}>
                    <Link
                      to={entry.to}
                      activeProps={{ "aria-current": "page" }}
                      aria-current={entry.holds && path.startsWith(entry.holds) ? "page" : undefined}
                      onClick={closePages}
                    >
                      <Icon name={entry.icon} />
                      <span>{entry.name}</span>
                      {entry.to === "/inquiries" && <Count value={asked} />}
                    </Link>
                  </li>
                ))}
              </ul>
            </Fragment>
          ))}
          {isFolded && (
            <ul>
              <li>
                <button type="button" className="button quiet more-pages" onClick={() => setExpanded(true)}>
                  <Icon name="down" />
                  <span>More</span>
                </button>
              </li>
            </ul>
          )}
        </div>
        <div className="bar-end">
          <a
            className="manual-link"
            href={`/manual/${helpPage(route)}`}
            target="_blank"
            rel="noreferrer"
            title="Help"
          >
            <Icon name="book" />
            <span>Help</span>
          </a>
          {entries.some(entry => entry.to === "/cluster") && <Health />}
          <UserMenu />
        </div>
      </nav>
      <main id="main" ref={main} tabIndex={-1}>
        {children}
      </main>
      <OlderNode key={path} />
      <SavedWarnings />
      <Shortcuts />
    </div>
  );
}

function Count({ value }: { value: number }): ReactNode {
  return value > 0 && <b className="count">{value}</b>;
}
