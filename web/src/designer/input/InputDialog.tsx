import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { ApiError } from "../../api/request.ts";
import type { Schema } from "../../api/schemas.ts";
import { saveParameters } from "../../api/workflows.ts";
import { actionQuery } from "../../catalog/actions.ts";
import { ParameterForm } from "../../form/ParameterForm.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import type { Edit } from "../useEditor.ts";
import { declareInput, FIELDS, removeInput, schemaOf, valuesOf, withSchema } from "./parameters.ts";

interface Props {
  /** Ref of the workflow. */
  action: string;
  edit: Edit;
  onClose: () => void;
}

/** The parameters that a workflow takes. They are saved at once, and the text in the editor gets their names. */
export function InputDialog({ action, edit, onClose }: Props): ReactNode {
  const client = useQueryClient();
  const known = useQuery(actionQuery(action));
  /** The parameter in the form; `null` for a new one. */
  const [open, setOpen] = useState<string | null>(null);
  const saving = useMutation({
    mutationFn: ({ name, schema }: { name: string; schema: Schema | null }) =>
      saveParameters(
        action,
        ({ [name]: _, ...others }) => (schema ? { ...others, [name]: schema } : others),
        metadata => withSchema(metadata, name, schema),
      ),
    onSuccess: async (_, { name, schema }) => {
      edit(source => (schema ? declareInput(source, name) : removeInput(source, name)));
      setOpen(null);
      await client.invalidateQueries({ queryKey: actionQuery(action).queryKey });
    },
  });
  const { parameters = {}, own = [] } = known.data ?? {};
  const [fault, setFault] = useState<Error | null>(null);
  const show = (name: string | null): void => {
    setOpen(name);
    setFault(null);
    saving.reset();
  };
  const save = (values: Record<string, unknown>): void => {
    const name = open ?? String(values.name);
    const schema = schemaOf(values, open ? parameters[open] : undefined);
    const wrong = (text: string, field: string): void => setFault(new ApiError(400, text, null, null, field));
    if (!/^\w+$/.test(name)) wrong("Names can contain only letters, digits and underscores.", "name");
    else if (!open && name in parameters) wrong(`Parameter “${name}” already exists.`, "name");
    else if ("error" in schema) wrong(schema.error, "default");
    else {
      setFault(null);
      saving.mutate({ name, schema });
    }
  };
  return (
    <Dialog title={`Inputs of ${action}`} onClose={onClose}>
      {known.error && <Failure error={known.error} retry={known.refetch} />}
      {known.isPending && <Skeleton />}
      {own.length > 0 && (
        <table className="rows" aria-label="Parameters">
          <thead>
            <tr>
              <th>Name</th>
              <th>Type</th>
              <th>Description</th>
              <th>
                <span className="offscreen">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {own.map(name => (
              <tr key={name}>
                <td>
                  <code>{name}</code>
                </td>
                <td data-label="Type">
                  {[parameters[name]?.type ?? "any"].flat().join(" or ")}
                  {parameters[name]?.required && ", required"}
                </td>
                <td data-label="Description">{parameters[name]?.description}</td>
                <td>
                  <button
                    type="button"
                    className="button quiet"
                    aria-label={`Edit ${name}`}
                    aria-pressed={open === name}
                    onClick={() => show(open === name ? null : name)}
                  >
                    Edit
                  </button>
                  <button
                    type="button"
                    className="button quiet"
                    aria-label={`Remove ${name}`}
                    disabled={saving.isPending}
                    onClick={() => saving.mutate({ name, schema: null })}
                  >
                    Remove
                  </button>
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {known.data && (
        <ParameterForm
          // A new parameter begins with empty fields.
          key={open ?? own.join(" ")}
          fields={open ? FIELDS.filter(field => field.name !== "name") : FIELDS}
          initial={open ? valuesOf(open, parameters[open] ?? {}) : {}}
          submit={open ? `Save ${open}` : "Add"}
          isPending={saving.isPending}
          error={fault ?? saving.error}
          onSubmit={save}
        />
      )}
      <footer>
        <button type="button" className="button" onClick={onClose}>
          Close
        </button>
      </footer>
    </Dialog>
  );
}
