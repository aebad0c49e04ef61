import type { ReactNode } from "react";

const PATHS = {
  overview: "M2 2h5v6H2zM9 2h5v3.5H9zM9 8h5v6H9zM2 10.5h5V14H2z",
  executions: "M2.5 4h11M2.5 8h7M2.5 12h4M11 10v4l3-2z",
  actions: "M9 1.5 3 9h4.5L7 14.5 13 7H8.5z",
  inquiries: "M2 3h12v8H8l-3.5 3v-3H2zM5 7h.1M8 7h.1M11 7h.1",
  workflows: "M5.5 2h5v3.5h-5zM1.5 10.5h5V14h-5zM9.5 10.5h5V14h-5zM8 5.5V8M4 10.5V8h8v2.5",
  rules: "M2.5 4h5l3 4h3M2.5 12h5l3-4M11.5 6l2 2-2 2",
  events: "M8 2v2M8 12v2M2 8h2M12 8h2M3.8 3.8l1.4 1.4M10.8 10.8l1.4 1.4M3.8 12.2l1.4-1.4M10.8 5.2l1.4-1.4",
  packs: "M8 1.5 14 4.5v7L8 14.5 2 11.5v-7zM2 4.5l6 3 6-3M8 7.5v7",
  datastore: "M2.5 4c0-3 11-3 11 0s-11 3-11 0v8c0 3 11 3 11 0V4M2.5 8c0 3 11 3 11 0",
  policies: "M8 1.5 13.5 4v4c0 3-2 5.3-5.5 6.5C4.5 13.3 2.5 11 2.5 8V4z",
  sensors:
    "M8 9.5a1.5 1.5 0 1 0 0-3 1.5 1.5 0 0 0 0 3zM4.5 11.5a5 5 0 0 1 0-7M11.5 4.5a5 5 0 0 1 0 7M2.5 13.5a8 8 0 0 1 0-11M13.5 2.5a8 8 0 0 1 0 11",
  hosts: "M1.5 2.5h13v9h-13zM5 14h6M4.5 5l2 2-2 2M8.5 9h3",
  cluster: "M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h.1M4.5 11.25h.1",
  access: "M5 13.5a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5zM6.8 9.2l6.7-6.7M10.5 5.5l2 2",
  audit: "M3 1.5h7l3 3v10H3zM5.5 7h5M5.5 10h5",
  book: "M2.5 2.5H7a1 1 0 0 1 1 1v10a1 1 0 0 0-1-1H2.5zM13.5 2.5H9a1 1 0 0 0-1 1v10a1 1 0 0 1 1-1h4.5z",
  clock: "M8 14A6 6 0 1 0 8 2a6 6 0 0 0 0 12zM8 4.5V8l2.5 1.5",
  menu: "M2 4h12M2 8h12M2 12h12",
  close: "m4 4 8 8M12 4l-8 8",
  down: "m4 6 4 4 4-4",
  up: "m4 10 4-4 4 4",
  right: "m6 4 4 4-4 4",
  search: "M7 12A5 5 0 1 0 7 2a5 5 0 0 0 0 10zM10.5 10.5 14 14",
  filter: "M2 3h12L9.5 8.5V13l-3-1.5v-3z",
  copy: "M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3",
  done: "m3 8.5 3.5 3.5L13 4.5",
  rerun: "M13.5 8a5.5 5.5 0 1 1-1.7-4M13.5 1.5V5H10",
  stop: "M3.5 3.5h9v9h-9z",
  pause: "M5 3v10M11 3v10",
  play: "M4.5 2.5v11l9-5.5z",
  download: "M8 2v8M4.5 7 8 10.5 11.5 7M2.5 13.5h11",
  upload: "M8 10V2M4.5 5 8 1.5 11.5 5M2.5 13.5h11",
  link: "M6.5 9.5 9.5 6.5M7.5 4.5 9 3a2.8 2.8 0 0 1 4 4l-1.5 1.5M8.5 11.5 7 13a2.8 2.8 0 0 1-4-4l1.5-1.5",
  user: "M8 8a3 3 0 1 0 0-6 3 3 0 0 0 0 6zM2.5 14c.5-3 2.5-4.5 5.5-4.5s5 1.5 5.5 4.5",
  edit: "M10.5 2.5l3 3-8 8H2.5v-3z",
  plus: "M8 3v10M3 8h10",
  pane: "M2 3h12v10H2zM9 3v10",
  star: "m8 1.8 1.9 4 4.4.6-3.2 3 .8 4.3L8 11.6l-3.9 2.1.8-4.3-3.2-3 4.4-.6z",
} as const;

export type IconName = keyof typeof PATHS;

/** A picture beside a word, or in a button that has a name. */
export function Icon({ name }: { name: IconName }): ReactNode {
  return (
    <svg className="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
