const SETUP_STEPS = ["schedule", "notify", "approval", "share"] as const;

export type SetupStep = (typeof SETUP_STEPS)[number];

/** What the page of an action has in its address. */
export interface ActionSearch {
  /** The execution whose parameters fill in the form. */
  from?: string;
  /** The dialog above the page. */
  open?: SetupStep;
  /** The schedule that the dialog edits, or `new`. */
  schedule?: string;
}

export function parseActionSearch({ from, open, schedule }: Record<string, unknown>): ActionSearch {
  return {
    ...(/^[0-9a-f]{24}$/.test(String(from)) && { from: String(from) }),
    ...(typeof schedule === "string" && { schedule }),
    open: SETUP_STEPS.find(step => step === open),
  };
}
