import type { ReactNode } from "react";
import type { Destination } from "./storage.ts";

/** Says where a form saves. */
export function DestinationNote({ pack, path, storage, error }: Destination): ReactNode {
  if (error) return <p role="alert">{`Can't read the pack ${pack}: ${error.message}`}</p>;
  const notes = {
    file: `Saves to ${path} in the pack ${pack}.`,
    git: `The pack ${pack} comes from git, so you get a file to commit.`,
    database: `Saves to the database. The files of the pack ${pack} don't change.`,
  };
  return <p className="hint quiet-text">{storage ? notes[storage] : "Checking the pack…"}</p>;
}
