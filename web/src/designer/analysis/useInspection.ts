import type { Text } from "@codemirror/state";
import { useEffect, useState } from "react";
import { inspectWorkflow } from "../../api/workflows.ts";
import type { Place } from "../text/workflow.ts";
import type { Analysis, Problem } from "./analyze.ts";
import { startWorker } from "./startWorker.ts";
import type { Question } from "./worker.ts";

/** Time without a change after which the server inspects the text. */
const INSPECTION_DELAY = 400;

export interface Inspection {
  /** Those of the text that was inspected last. */
  problems: Problem[];
  /** That text is the current one. */
  isCurrent: boolean;
  /** Why the server couldn't inspect it. */
  error: string | null;
  retry: () => void;
}

const NOTHING = { text: null, problems: [], error: null };

/** Has the server inspect a text, whose analysis is given. */
export function useInspection(text: Text | null, analysis: Analysis | null, pack: string): Inspection {
  const [known, setKnown] = useState<{ text: Text | null; problems: Problem[]; error: string | null }>(
    NOTHING,
  );
  const isCurrent = known.text === text;
  useEffect(() => {
    if (!text || !analysis || isCurrent) return;
    const stop = new AbortController();
    const inspect = async (): Promise<void> => {
      try {
        const found = await inspectWorkflow(text.toString(), pack, stop.signal);
        const paths = found.map(fault => fault.spec_path);
        const places = found.length > 0 ? await findPlaces(text.toString(), paths, stop.signal) : [];
        const problems = found.map(({ message, severity }, index): Problem => {
          const place = places[index] ?? { from: 0, to: 0 };
          const task = analysis.tasks.findLast(task => task.from <= place.from && place.from < task.to)?.name;
          return { ...place, message, isWarning: severity === "warning", task };
        });
        if (!stop.signal.aborted)
          setKnown({ text, problems: [...problems, ...analysis.warnings], error: null });
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        if (!stop.signal.aborted) setKnown({ text, problems: analysis.warnings, error: reason });
      }
    };
    const timer = setTimeout(inspect, INSPECTION_DELAY);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  }, [text, analysis, pack, isCurrent]);
  return { problems: known.problems, error: known.error, isCurrent, retry: () => setKnown(NOTHING) };
}

function findPlaces(text: string, paths: (string | null)[], signal: AbortSignal): Promise<Place[]> {
  return new Promise(resolve => {
    const worker = startWorker();
    const end = (places: Place[]): void => {
      worker.terminate();
      resolve(places);
    };
    worker.onmessage = ({ data }: MessageEvent<Place[]>) => end(data);
    worker.onerror = () => end([]);
    signal.addEventListener("abort", () => end([]));
    worker.postMessage({ text, paths } satisfies Question);
  });
}
