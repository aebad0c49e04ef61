import { useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type KeyboardEvent, type ReactNode, useEffect, useId, useRef, useState } from "react";
import type { RunnableAction } from "../api/generated.ts";
import { actionsQuery } from "../catalog/actions.ts";
import { findActions } from "../catalog/find.ts";
import { ID_START } from "../executions/search.ts";
import { overviewQuery } from "../overview/overviewQuery.ts";
import { findRules } from "../rules/find.ts";
import { rulesQuery } from "../rules/queries.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { Icon, type IconName } from "../ui/Icon.tsx";
import { hasWords } from "../ui/words.ts";
import { useEntries } from "./entries.ts";

interface Target {
  key: string;
  icon: IconName;
  name: string;
  about: string;
  go: () => void;
}

const MAX_ACTIONS = 10;
const MAX_RULES = 5;
const MAX_PACKS = 3;

/** Finds pages, actions to run, rules, packs, and executions by their ids or texts, from anywhere. */
export function Palette(): ReactNode {
  const [isOpen, setOpen] = useState(false);
  useEffect(() => {
    const onKeyDown = (event: globalThis.KeyboardEvent): void => {
      if (event.key.toLowerCase() !== "k" || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      setOpen(true);
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
  return (
    <>
      <button type="button" className="find" onClick={() => setOpen(true)}>
        <Icon name="search" />
        <span>Search</span>
        <kbd>Ctrl K</kbd>
      </button>
      {isOpen && <Search onClose={() => setOpen(false)} />}
    </>
  );
}

function Search({ onClose }: { onClose: () => void }): ReactNode {
  const [text, setText] = useState("");
  const [active, setActive] = useState(0);
  const { targets, isLoading } = useTargets(text.trim());
  const id = useId();
  const list = useRef<HTMLDivElement>(null);
  // biome-ignore lint/correctness/useExhaustiveDependencies: another one is active, or the same in another list.
  useEffect(() => {
    list.current?.querySelector('[aria-selected="true"]')?.scrollIntoView({ block: "nearest" });
  }, [active, text]);
  const choose = (target: Target | undefined): void => {
    if (!target) return;
    onClose();
    target.go();
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) {
      event.preventDefault();
      setActive((active + step + targets.length) % Math.max(1, targets.length));
    } else if (event.key === "Enter") {
      event.preventDefault();
      choose(targets[active]);
    }
  };
  return (
    <Dialog title="Search" onClose={onClose}>
      <input
        className="input"
        role="combobox"
        aria-label="Action, page or ID"
        aria-expanded={targets.length > 0}
        aria-controls={id}
        aria-activedescendant={targets[active] && `${id}-${active}`}
        placeholder="Search actions, rules, packs and pages, or enter an ID"
        autoFocus
        value={text}
        onChange={event => {
          setText(event.target.value);
          setActive(0);
        }}
        onKeyDown={onKeyDown}
      />
      <div id={id} ref={list} role="listbox" aria-label="Results" className="targets">
        {targets.map((target, index) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents: the keys belong to the field, which keeps the focus.
          <div
            key={target.key}
            id={`${id}-${index}`}
            role="option"
            tabIndex={-1}
            aria-selected={index === active}
            onClick={() => choose(target)}
          >
            <Icon name={target.icon} />
            <b>{target.name}</b>
            <span>{target.about}</span>
          </div>
        ))}
      </div>
      {targets.length === 0 && !isLoading && <p role="status">No matches.</p>}
    </Dialog>
  );
}

/** Returns all actions, or those that the user may run if they can't list all. */
function useFindableActions(canList: boolean): { actions: RunnableAction[]; isLoading: boolean } {
  const all = useQuery({ ...actionsQuery, enabled: canList });
  const own = useQuery({ ...overviewQuery, enabled: !canList });
  return {
    actions: (canList ? all.data : own.data?.actions) ?? [],
    isLoading: (canList ? all : own).isLoading,
  };
}

function useTargets(text: string): { targets: Target[]; isLoading: boolean } {
  const navigate = useNavigate();
  const entries = useEntries();
  const has = (page: string): boolean => entries.some(entry => entry.to === page);
  const { actions, isLoading } = useFindableActions(has("/actions"));
  const rules = useQuery({ ...rulesQuery, enabled: has("/rules") }).data ?? [];
  const pages = entries
    .filter(({ name, words }) => hasWords(text, [name, words]))
    .map(
      ({ to, icon, name }): Target => ({
        key: to,
        icon,
        name,
        about: "Page",
        go: () => void navigate({ to }),
      }),
    );
  if (/^[0-9a-f]{24}$/.test(text)) {
    const go = (): void => void navigate({ to: "/executions/$id", params: { id: text } });
    return { targets: [{ key: text, icon: "executions", name: text, about: "Execution", go }], isLoading };
  }
  const search = ID_START.test(text) ? { id: text } : { text };
  const executionsWith: Target = {
    key: "executions with",
    icon: "search",
    name: text,
    about: "Search executions",
    go: () => void navigate({ to: "/executions", search }),
  };
  const isMeant = (name: string): boolean => name.toLowerCase().includes(text.toLowerCase());
  const found = text === "" ? [] : findActions(actions, text);
  // Those without an action are on the page of packs.
  const packs = [...new Set(has("/packs") ? found.map(action => action.pack) : [])].filter(isMeant);
  const foundRules = text === "" ? [] : findRules(rules, text).slice(0, MAX_RULES);
  const targets = [
    ...found.slice(0, MAX_ACTIONS).map(action => ({
      key: action.ref,
      icon: "play" as const,
      name: action.title || action.ref,
      about: action.description ?? "",
      go: () => void navigate({ to: "/actions/$ref", params: { ref: action.ref } }),
    })),
    ...foundRules.map(({ ref = "", description = "" }) => ({
      key: `rule ${ref}`,
      icon: "rules" as const,
      name: ref,
      about: description || "Rule",
      go: () => void navigate({ to: "/rules/$ref", params: { ref } }),
    })),
    ...packs.slice(0, MAX_PACKS).map(ref => ({
      key: `pack ${ref}`,
      icon: "packs" as const,
      name: ref,
      about: "Pack",
      go: () => void navigate({ to: "/packs/$ref", params: { ref } }),
    })),
    ...pages,
    // Enter means the first target, which may be an action that isn't read yet.
    ...(text === "" || isLoading || !has("/executions") ? [] : [executionsWith]),
  ];
  return { targets, isLoading };
}
