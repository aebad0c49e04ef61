import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type FormEvent, type ReactNode, useState } from "react";
import { ApiError } from "../../api/request.ts";
import { TextField } from "../../ui/TextField.tsx";
import "./accounts.css";

const MUTATION = { mutationKey: ["set password"] };

interface Props {
  user: string;
  needsCurrent?: boolean;
  /** The words on the button that submits. */
  action: string;
  save: (password: string, current: string) => Promise<void>;
  /** Further buttons. */
  children?: ReactNode;
}

/** Asks for a new password twice, and shows each error beside its field. */
export function PasswordForm({ user, needsCurrent = false, action, save, children }: Props): ReactNode {
  const client = useQueryClient();
  const [typed, setTyped] = useState({ current_password: "", password: "", confirmation: "" });
  const { mutate, error, isPending, isSuccess } = useMutation({
    ...MUTATION,
    mutationFn: async () => {
      if (typed.password !== typed.confirmation) {
        throw new ApiError(400, "The passwords don't match.", null, null, "confirmation");
      }
      await save(typed.password, typed.current_password);
    },
    gcTime: 0,
  });
  const wrong = error instanceof ApiError ? (error.field ?? "") : "";
  const field = (name: keyof typeof typed) => ({
    type: "password",
    required: true,
    value: typed[name],
    error: wrong === name ? error?.message : undefined,
    onChange: (text: string) => setTyped(before => ({ ...before, [name]: text })),
  });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (client.isMutating(MUTATION) === 0) mutate();
  };
  return (
    <form className="account-form" onSubmit={submit}>
      {/* Password managers save the password under this name. */}
      <input hidden readOnly autoComplete="username" value={user} />
      {needsCurrent && (
        <TextField
          label="Current password"
          autoComplete="current-password"
          autoFocus
          {...field("current_password")}
        />
      )}
      <TextField
        label="New password"
        autoComplete="new-password"
        placeholder="At least 12 characters"
        {...field("password")}
      />
      <TextField label="Confirm password" autoComplete="new-password" {...field("confirmation")} />
      {error && !(wrong in typed) && <p role="alert">{error.message}</p>}
      <div className="buttons">
        <button type="submit" className="button primary" disabled={isPending || isSuccess}>
          {action}
        </button>
        {children}
      </div>
    </form>
  );
}
