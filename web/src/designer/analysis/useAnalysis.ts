import type { Text } from "@codemirror/state";
import { replaceEqualDeep } from "@tanstack/react-query";
import { startTransition, useCallback, useEffect, useRef, useState } from "react";
import type { Analysis, Problem } from "./analyze.ts";
import { startWorker } from "./startWorker.ts";
import type { Answer, Question } from "./worker.ts";

export interface Analyses {
  /** That of the latest text that was YAML; `null` before there was one. */
  analysis: Analysis | null;
  /** The text that the analysis and the errors are about. */
  text: Text | null;
  errors: Problem[];
}

/**
 * Time without a key after which the latest text is analysed. Otherwise the worker would take a
 * whole core from the editor for as long as somebody types in a long text.
 */
const TYPING_PAUSE = 60;

/** Returns what an answer says, with the drawing from before if that is still the same. */
function latestOf({ analysis }: Answer, before: Analysis | null): Analysis | null {
  if (!analysis) return before;
  if (!analysis.drawing) return before && { ...analysis, drawing: before.drawing };
  const nodes = reuse(before?.drawing.nodes ?? [], analysis.drawing.nodes);
  const edges = reuse(before?.drawing.edges ?? [], analysis.drawing.edges);
  return { ...analysis, drawing: { ...analysis.drawing, nodes, edges } };
}

/** Keeps the objects of unchanged nodes or edges, so that they aren't rendered again. */
function reuse<T extends { id: string }>(old: T[], latest: T[]): T[] {
  const known = new Map(old.map(part => [part.id, part]));
  return latest.map(part => replaceEqualDeep(known.get(part.id), part));
}

/**
 * Returns what is known of the text, and a function that takes a new text. Of the texts that come while one is analysed,
 * or right after each other, only the latest is kept.
 */
export function useAnalysis(): [Analyses, (text: Text) => void] {
  const [known, setKnown] = useState<Analyses>({ analysis: null, text: null, errors: [] });
  const worker = useRef<Worker>(null);
  const running = useRef<Text>(null);
  const waiting = useRef<Text>(null);
  const previousLength = useRef(0);
  const pause = useRef<ReturnType<typeof setTimeout>>(undefined);

  const startNext = useCallback((): void => {
    const text = waiting.current;
    if (!text || !worker.current || running.current || pause.current) return;
    waiting.current = null;
    running.current = text;
    worker.current.postMessage({ text: text.toString() } satisfies Question);
  }, []);
  useEffect(() => {
    const current = startWorker();
    current.onmessage = ({ data }: MessageEvent<Answer>) => {
      const text = running.current;
      running.current = null;
      // The browser may type while hundreds of tasks are drawn again.
      startTransition(() =>
        setKnown(old => ({ analysis: latestOf(data, old.analysis), text, errors: data.errors })),
      );
      startNext();
    };
    worker.current = current;
    startNext();
    return () => {
      current.terminate();
      worker.current = null;
      waiting.current ??= running.current;
      running.current = null;
    };
  }, [startNext]);

  const take = useCallback(
    (text: Text): void => {
      // After a single character, more keys usually follow, and the worker would compete with them.
      const isKeystroke = Math.abs(text.length - previousLength.current) === 1;
      previousLength.current = text.length;
      waiting.current = text;
      if (!isKeystroke) startNext();
      clearTimeout(pause.current);
      pause.current = setTimeout(() => {
        pause.current = undefined;
        startNext();
      }, TYPING_PAUSE);
    },
    [startNext],
  );
  return [known, take];
}
