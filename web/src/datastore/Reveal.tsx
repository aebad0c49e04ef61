import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useEffect } from "react";
import { revealKey, type Scope } from "../api/keys.ts";
import { CopyButton } from "../ui/CopyButton.tsx";

/** Time for which a secret is shown, in milliseconds. */
const SHOWN_FOR = 30_000;

/** Shows a secret for a moment. */
export function Reveal({ scope, name }: { scope: Scope; name: string }): ReactNode {
  const revealing = useMutation({ mutationFn: () => revealKey(scope, name), gcTime: 0 });
  const { data, reset } = revealing;
  useEffect(() => {
    if (data === undefined) return;
    const timer = setTimeout(reset, SHOWN_FOR);
    return () => clearTimeout(timer);
  }, [data, reset]);
  return (
    <p className="buttons">
      {data === undefined ? (
        <button
          type="button"
          className="button"
          disabled={revealing.isPending}
          onClick={() => revealing.mutate()}
        >
          Reveal for 30 seconds
        </button>
      ) : (
        <>
          <code>{data}</code>
          <CopyButton text={data} name="Copy secret" />
          <button type="button" className="button" onClick={reset}>
            Hide
          </button>
        </>
      )}
      {revealing.error && <span role="alert">{revealing.error.message}</span>}
    </p>
  );
}
