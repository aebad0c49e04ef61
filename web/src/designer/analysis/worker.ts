import { Source } from "../../definitions/source.ts";
import { type Place, placeOf } from "../text/workflow.ts";
import { type Analysis, analyze, type Problem } from "./analyze.ts";
import type { Drawing } from "./drawing.ts";
import { SPARE, sampleWorkflow } from "./warmUp.ts";

/** A text to analyse, or parts of it to find. */
export interface Question {
  text: string;
  /** As inspections name them, such as `tasks.deploy.next[0].do`. */
  paths?: (string | null)[];
}

/** What is known of a text. The drawing is `null` while it stays as it was in the answer before. */
export interface Answer {
  analysis: (Omit<Analysis, "drawing"> & { drawing: Drawing | null }) | null;
  errors: Problem[];
}

/** The drawing that the page has. */
let drawn: Drawing | undefined;

/** Reads texts beside the page, so that typing never waits. */
addEventListener("message", ({ data }: MessageEvent<Question>) => postMessage(answer(data)));

if (self.name === SPARE) analyze(sampleWorkflow());

function answer({ text, paths }: Question): Answer | Place[] {
  if (!paths) return describe(text);
  const source = new Source(text);
  return paths.map(path => placeOf(source, path));
}

function describe(text: string): Answer {
  const { analysis, errors } = analyze(text, drawn);
  if (!analysis) return { analysis, errors };
  const isKnown = analysis.drawing === drawn;
  drawn = analysis.drawing;
  return { analysis: { ...analysis, drawing: isKnown ? null : drawn }, errors };
}
