import { type ReactNode, useEffect, useId, useRef } from "react";

/** A dialog above the page, open while it is rendered. Escape and a click beside it close it. */
export function Dialog({
  title,
  children,
  onClose,
}: {
  title: string;
  children: ReactNode;
  onClose: () => void;
}): ReactNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => {
    dialog.current?.showModal();
  }, []);
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: Escape does the same as a click beside the dialog.
    <dialog
      ref={dialog}
      className="dialog"
      aria-labelledby={id}
      // React also passes on the event of a dialog within this one.
      onClose={event => event.target === dialog.current && onClose()}
      onClick={event => {
        if (event.target === dialog.current) onClose();
      }}
    >
      <div>
        <h1 id={id}>{title}</h1>
        {children}
      </div>
    </dialog>
  );
}
