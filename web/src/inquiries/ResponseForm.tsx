import { useMutation, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { type Inquiry, respond } from "../api/inquiries.ts";
import { type Field, fieldsOf } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { inquiriesQuery } from "./queries.ts";

/** The form for an inquiry's schema, or what became of the inquiry. */
export function ResponseForm({ inquiry }: { inquiry: Inquiry }): ReactNode {
  const { id } = inquiry;
  const client = useQueryClient();
  const answering = useMutation({
    mutationFn: (response: Record<string, unknown>) => respond(id, response),
    // A response is also rejected because somebody else was faster.
    onSettled: () => void client.invalidateQueries(inquiriesQuery),
  });
  if (answering.isSuccess) return <Sent workflow={inquiry.workflow ?? null} />;
  if (inquiry.completed_at && !answering.isPending) return <Ended inquiry={inquiry} />;
  if (inquiry.may_answer === false && !answering.isPending)
    return <p>You aren't allowed to respond to this request.</p>;
  const fields = fieldsOf(schemasOf(inquiry), Object.keys(inquiry.schema.properties ?? {}));
  const [only] = fields;
  return only?.kind === "switch" && fields.length === 1 ? (
    <YesOrNo field={only} isPending={answering.isPending} answer={answering.mutate} error={answering.error} />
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
function Ended({ inquiry }: { inquiry: Inquiry }): ReactNode {
  const { id, status, responded_by } = inquiry;
  return (
    <p role="status">
      {status === "succeeded" && `${responded_by ?? "Someone else"} has already responded. `}
      {status === "timeout" && "This request has expired. "}
      {status === "canceled" && "This request was canceled. "}
      <Link to="/executions/$id" params={{ id }}>
        View details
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
      <legend>{field.schema.description ?? field.schema.title ?? field.name}</legend>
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
