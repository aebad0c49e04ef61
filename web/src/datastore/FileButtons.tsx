import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useRef } from "react";
import { type KeyValue, type Scope, setKey } from "../api/keys.ts";
import { whenAllowed } from "../api/request.ts";
import { saveFile } from "../platform.ts";
import { Icon } from "../ui/Icon.tsx";
import { readKeys, writeKeys } from "./files.ts";

interface Props {
  scope: Scope;
  keys: KeyValue[];
  canImport: boolean;
}

/** Saves the keys on the page as a file, and sets those of a file. */
export function FileButtons({ scope, keys, canImport }: Props): ReactNode {
  const client = useQueryClient();
  const input = useRef<HTMLInputElement>(null);
  const exporting = useMutation({
    mutationFn: async () =>
      saveFile(new Blob([await writeKeys(scope, keys)], { type: "application/yaml" }), "keys.yaml"),
  });
  const importing = useMutation({
    mutationFn: async (file: File) => {
      const found = await readKeys(await file.text());
      const { signal } = new AbortController();
      for (const key of found) await whenAllowed(() => setKey(key.scope ?? scope, key), signal);
      return found.length;
    },
    onSettled: () => client.invalidateQueries({ queryKey: ["keys", scope] }),
  });
  const error = importing.error ?? exporting.error;
  return (
    <>
      {canImport && (
        <button type="button" className="button quiet" onClick={() => input.current?.click()}>
          <Icon name="upload" /> Import
        </button>
      )}
      <input
        ref={input}
        type="file"
        accept=".yaml,.yml,.json"
        aria-label="File to import"
        hidden
        onChange={event => {
          const [file] = event.target.files ?? [];
          if (file) importing.mutate(file);
          event.target.value = "";
        }}
      />
      {keys.length > 0 && (
        <button type="button" className="button quiet" onClick={() => exporting.mutate()}>
          <Icon name="download" /> Export
        </button>
      )}
      {importing.isPending && <span role="status">Importing…</span>}
      {importing.isSuccess && (
        <span role="status">{importing.data === 1 ? "1 key" : `${importing.data} keys`} imported</span>
      )}
      {error && <p role="alert">{error.message}</p>}
    </>
  );
}
