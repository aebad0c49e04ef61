/** Runners of workflows. */
const RUNNERS = ["orquesta", "action-chain", "mistral-v2"];

export function isWorkflow(runner: string): boolean {
  return RUNNERS.includes(runner);
}
