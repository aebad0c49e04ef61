/** What `Control` passes to each kind of input. */
export interface InputProps {
  /** Attributes for the element that the label refers to. */
  attributes: {
    id: string;
    name: string;
    className: string;
    "aria-invalid": boolean;
    "aria-describedby": string;
    "aria-required": boolean;
  };
  text: string;
  set: (text: string) => void;
}
