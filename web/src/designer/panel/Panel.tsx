import type { ReactNode } from "react";
import { IconButton } from "../icons.tsx";
import "./panel.css";

interface Props {
  /** Name for screen readers, if the title doesn't say enough. */
  label?: string;
  title: string;
  icon?: ReactNode;
  tools?: ReactNode;
  /** Without it, the panel is what remains when all others are closed. */
  onClose?: () => void;
  children?: ReactNode;
}

/** The panel beside the canvas. Escape returns the focus to the canvas. */
export function Panel({ label, title, icon, tools, onClose, children }: Props): ReactNode {
  return (
    <section
      className="designer-panel"
      aria-label={label ?? title}
      data-idle={!onClose}
      onKeyDown={event => {
        if (event.key !== "Escape" || event.defaultPrevented) return;
        document.querySelector<HTMLElement>('.canvas-card[tabindex="0"]')?.focus();
      }}
    >
      <header>
        {icon}
        <h2>{title}</h2>
        {tools}
        {onClose && <IconButton icon="close" label="Close panel" onClick={onClose} />}
      </header>
      {children}
    </section>
  );
}
