import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type FormEvent, type ReactNode, useState } from "react";
import { inviteUser } from "../../api/accounts.ts";
import { TextField } from "../../ui/TextField.tsx";
import { useKeptText } from "../../ui/useKeptText.ts";
import { usersQuery } from "../queries.ts";
import { LinkField } from "./LinkField.tsx";

const MUTATION = { mutationKey: ["add user"] };

/** A button that opens the form for a new user, and then shows the invitation. */
export function AddUser(): ReactNode {
  const client = useQueryClient();
  const name = useKeptText("new user", "");
  const [isOpen, setOpen] = useState(name.isChanged);
  const adding = useMutation({
    ...MUTATION,
    mutationFn: () => inviteUser(name.text.trim()),
    onSuccess: name.forget,
    onSettled: () => void client.invalidateQueries({ queryKey: usersQuery.queryKey }),
    // The page forgets the link as soon as it isn't shown any more.
    gcTime: 0,
  });
  const close = (): void => {
    adding.reset();
    name.forget();
    setOpen(false);
  };
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    // The refusal of a second request would replace the link.
    if (client.isMutating(MUTATION) === 0) adding.mutate();
  };
  if (!isOpen) {
    return (
      <div className="buttons">
        <button type="button" className="button primary" onClick={() => setOpen(true)}>
          Add user
        </button>
      </div>
    );
  }
  return (
    <section aria-label="Add user" className="new-key">
      <h2>{adding.data ? "User added" : "Add user"}</h2>
      {adding.data?.link ? (
        <div className="account-form">
          <LinkField label="Invitation link" user={adding.data.name} link={adding.data.link} />
          <div className="buttons">
            {/* The second click of a double click on "Create invitation" may land here. */}
            <button type="button" className="button" onClick={event => event.detail < 2 && close()}>
              Done
            </button>
          </div>
        </div>
      ) : (
        <form onSubmit={submit}>
          <TextField
            label="Username"
            value={name.text}
            error={adding.error?.message}
            required
            autoFocus
            autoCapitalize="none"
            autoComplete="off"
            onChange={name.set}
          />
          <p className="quiet-text">
            Use lowercase, such as ana or ana@example.org. You'll get a link with which they set their own
            password.
          </p>
          <div className="buttons">
            <button type="submit" className="button primary" disabled={adding.isPending}>
              Create invitation
            </button>
            <button type="button" className="button" disabled={adding.isPending} onClick={close}>
              Cancel
            </button>
          </div>
        </form>
      )}
    </section>
  );
}
