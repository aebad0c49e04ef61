import type { ReactNode } from "react";
import "./rerunDialog.css";

interface Props {
  /** The name that the options of one choice share. */
  group: string;
  label: string;
  help: string | false;
  isChosen: boolean;
  onChoose: () => void;
  /** A link beside the option. */
  children?: ReactNode;
}

/** A radio button of a re-run, with its explanation. */
export function RerunOption({ group, label, help, isChosen, onChoose, children }: Props): ReactNode {
  return (
    <div>
      <label>
        <input type="radio" name={group} checked={isChosen} onChange={onChoose} />
        <span>{label}</span>
        {help && <small>{help}</small>}
      </label>
      {children}
    </div>
  );
}
