import { SPARE } from "./warmUp.ts";

/** A worker that was started ahead of the designer. */
let spare: Worker | undefined;

function create(name?: string): Worker {
  return new Worker(new URL("./worker.ts", import.meta.url), { name, type: "module" });
}

/** Starts a worker while the designer's code is still loading. */
export function prepareWorker(): void {
  spare ??= create(SPARE);
  // `startWorker` then tries again.
  spare.onerror = () => {
    spare = undefined;
  };
}

/** Returns a worker that reads workflows. The caller terminates it. */
export function startWorker(): Worker {
  const worker = spare ?? create();
  spare = undefined;
  return worker;
}
