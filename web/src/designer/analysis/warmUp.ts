/** The name of a worker that has time to warm up: browsers run code at half the speed until they have optimized it. */
export const SPARE = "spare";

const SAMPLE_TASKS = 100;

/** Returns a workflow to warm up with. */
export function sampleWorkflow(): string {
  const task = (index: number): string => `
  task${index}:
    action: core.echo
    input: {message: "Hello"}
    next:
      - when: <% succeeded() %>
        do: task${index + 1}`;
  return `version: 1.0\ntasks:${Array.from({ length: SAMPLE_TASKS }, (_, index) => task(index)).join("")}\n`;
}
