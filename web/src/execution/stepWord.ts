import { createContext, use } from "react";
import type { RawExecution } from "../api/raw.ts";
import { hasSteps } from "../api/workflows.ts";

/** The word for a part of a workflow, as its file has it. */
export interface StepWord {
  Step: "Step" | "Task";
  step: "step" | "task";
}

const STEP: StepWord = { Step: "Step", step: "step" };
const TASK: StepWord = { Step: "Task", step: "task" };

export function stepWordOf({ action }: RawExecution): StepWord {
  // The action of a step is `WORKFLOW/STEP`.
  return action && (action.ref.includes("/") || hasSteps(action)) ? STEP : TASK;
}

export const StepWordContext = createContext(TASK);

/** Returns the word for the parts of the workflow whose page is shown. */
export function useStepWord(): StepWord {
  return use(StepWordContext);
}
