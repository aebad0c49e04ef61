import type { Analysis, TaskDetail } from "../analysis/analyze.ts";
import type { Reference, Site } from "../expressions/scope.ts";
import type { Dialect } from "../text/conditions.ts";
import type { GraphEditing } from "../useGraphEditing.ts";

/** The expressions that a field can have. */
export interface FieldScope {
  dialect: Dialect;
  load: () => Promise<Reference[]>;
}

/** What all parts of a task's form get. */
export interface FormProps {
  task: TaskDetail;
  analysis: Analysis;
  editing: GraphEditing;
  scopeAt: (stage: Site["stage"], published?: string[]) => FieldScope;
}
