import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { getExecution } from "../api/executions.ts";
import { getInquiry, type Inquiry, respond } from "../api/inquiries.ts";
import type { RawExecution } from "../api/raw.ts";
import { type Field, fieldsOf } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { useCan } from "../permissions.ts";
import { isCompleted } from "../status/status.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";

interface Props {
  id: string;
  /** It is no longer among the inquiries that wait. */
  isAbsent?: boolean;
}

/** The form that answers an inquiry. */
export function Answer({ id, isAbsent = false }: Props): ReactNode {
  const client = useQueryClient();
  const inquiry = useQuery({ queryKey: ["inquiry", id], queryFn: ({ signal }) => getInquiry(id, signal) });
  const answering = useMutation({
    mutationFn: (response: Record<string, unknown>) => respond(id, response),
    // An answer is also refused because somebody else was faster.
    onSettled: () => void client.invalidateQueries({ queryKey: ["inquiries"] }),
  });
  const canRead = useCan("execution_list") === true;
  const ended = useQuery({
    queryKey: ["ended inquiry", id],
    queryFn: ({ signal }) => getExecution(id, signal),
    enabled: canRead && isAbsent && !answering.isPending && !answering.isSuccess,
  });
  if (answering.isSuccess) return <Sent workflow={inquiry.data?.workflow ?? null} />;
  if (ended.data && isCompleted(ended.data.status)) return <Ended raw={ended.data} />;
  const fault = blockingError(inquiry);
  if (fault) return <Failure error={fault} />;
  if (!inquiry.data) return <Skeleton />;
  const fields = fieldsOf(schemasOf(inquiry.data), Object.keys(inquiry.data.schema.properties ?? {}));
  const [only] = fields;
  if (inquiry.data.may_answer === false) {
    return (
      <div className="answer">
        <Asked inquiry={inquiry.data} />
        <p>You aren't allowed to respond to this inquiry.</p>
      </div>
    );
  }
  return (
    <div className="answer">
      <Asked inquiry={inquiry.data} />
      {only?.kind === "switch" && fields.length === 1 ? (
        <YesOrNo
          field={only}
          isPending={answering.isPending}
          answer={answering.mutate}
          error={answering.error}
        />
      ) : (
        <ParameterForm
          fields={fields}
          initial={{}}
          keptAs={`inquiry ${id}`}
          submit="Submit"
          isPending={answering.isPending}
          error={answering.error}
          onSubmit={answering.mutate}
        />
      )}
    </div>
  );
}

function Sent({ workflow }: { workflow: NonNullable<Inquiry["workflow"]> | null }): ReactNode {
  if (!workflow) return <p role="status">Response submitted.</p>;
  return (
    <p role="status">
      Response submitted.{" "}
      <Link to="/executions/$id" params={{ id: workflow.id }}>
        View workflow
      </Link>
    </p>
  );
}

/** What became of an inquiry that was open on the page. */
function Ended({ raw }: { raw: RawExecution }): ReactNode {
  const { id, status, context } = raw;
  return (
    <p role="status">
      {status === "succeeded" && `${context?.resumed_by ?? "Someone else"} has already responded. `}
      {status === "timeout" && "This inquiry has expired. "}
      {status === "canceled" && "This inquiry was canceled. "}
      <Link to="/executions/$id" params={{ id }}>
        View inquiry
      </Link>
    </p>
  );
}

/** Inquiries may name the required properties in a list, as JSON Schema does. */
function schemasOf({ schema }: Inquiry): Record<string, Field["schema"]> {
  const entries = Object.entries(schema.properties ?? {});
  return Object.fromEntries(
    entries.map(([name, property]) => [
      name,
      {
        ...property,
        required: property.required === true || (schema.required ?? []).includes?.(name) === true,
      },
    ]),
  );
}

function Asked({ inquiry }: { inquiry: Inquiry }): ReactNode {
  const whom = [...inquiry.users, ...inquiry.roles.map(role => `role ${role}`)];
  return (
    <>
      {inquiry.schema.description && <p>{inquiry.schema.description}</p>}
      {whom.length > 0 && <p className="whom">Assigned to {whom.join(", ")}</p>}
    </>
  );
}

interface YesOrNoProps {
  field: Field;
  isPending: boolean;
  error: Error | null;
  answer: (response: Record<string, unknown>) => void;
}

/** One question that is answered by one click. */
function YesOrNo({ field, isPending, error, answer }: YesOrNoProps): ReactNode {
  return (
    <fieldset disabled={isPending} className="yes-or-no">
      <legend>{field.schema.description ?? field.name}</legend>
      <button type="button" className="button primary" onClick={() => answer({ [field.name]: true })}>
        Yes
      </button>
      <button type="button" className="button" onClick={() => answer({ [field.name]: false })}>
        No
      </button>
      {error && <p role="alert">{error.message}</p>}
    </fieldset>
  );
}
