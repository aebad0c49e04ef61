import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useEffect, useRef } from "react";
import { MAX_FILE_SIZE, uploadFile } from "../api/files.ts";
import type { FileRef } from "../api/generated.ts";
import { toJson } from "../api/json.ts";
import { isFile } from "../api/values.ts";
import { FileLink, sizeText } from "../ui/FileLink.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Chip } from "./Chip.tsx";
import { type Field, valuesIn } from "./fields.ts";
import type { InputProps } from "./input.ts";

/** Selects the uploads, which a form has to wait for. */
export const UPLOADS = { mutationKey: ["upload"] };

/** Uploads files as soon as they are chosen or dropped. The field's text has their references as JSON. */
export function FileInput({
  attributes,
  text,
  set,
  field,
  action,
}: InputProps & { field: Field; action: string }): ReactNode {
  const isMultiple = field.schema.type === "array";
  const files = valuesIn(field, text).filter(isFile);
  const setFiles = (all: FileRef[]): void => set(all.length === 0 ? "" : toJson(isMultiple ? all : all[0]));
  const controller = useRef<AbortController>(null);
  useEffect(() => () => controller.current?.abort(), []);
  const upload = useMutation({
    ...UPLOADS,
    mutationFn: async (chosen: File[]) => {
      // If the upload fails, the file that it was to replace must not be used instead.
      if (!isMultiple) setFiles([]);
      const large = chosen.find(file => file.size > MAX_FILE_SIZE);
      if (large) throw new Error(`${large.name} is too large. The limit is ${sizeText(MAX_FILE_SIZE)}.`);
      controller.current?.abort();
      controller.current = new AbortController();
      const { signal } = controller.current;
      const uploaded: FileRef[] = [];
      for (const file of chosen) uploaded.push(await uploadFile(action, file, signal));
      return uploaded;
    },
    onSuccess: uploaded => setFiles(isMultiple ? [...files, ...uploaded] : uploaded),
  });
  const cancel = (): void => {
    controller.current?.abort();
    upload.reset();
  };
  const pending = upload.isPending && upload.variables.map(file => file.name).join(", ");
  return (
    <>
      <div className="drop-zone">
        <input
          {...attributes}
          type="file"
          title=""
          multiple={isMultiple}
          disabled={isMultiple && upload.isPending}
          onChange={({ target }) => {
            if (target.files?.length) upload.mutate([...target.files]);
            // The same file can be chosen again after it was edited.
            target.value = "";
          }}
        />
        <Icon name="upload" />
        {isMultiple ? "Add files" : files.length > 0 ? "Choose another file" : "Choose a file"}
      </div>
      <ul className="picked" aria-live="polite">
        {files.map(file => (
          <Chip
            key={file.$file}
            name={file.name}
            onRemove={() => setFiles(files.filter(other => other !== file))}
          >
            <FileLink file={file} />
          </Chip>
        ))}
        {pending && (
          <Chip name={pending} onRemove={cancel}>
            Uploading {pending}…
          </Chip>
        )}
      </ul>
      {upload.error && <small role="alert">{upload.error.message}</small>}
    </>
  );
}
