import type { ReactNode } from "react";
import type { PasswordLink } from "../../api/accounts.ts";
import { ZonedTime } from "../../time/Time.tsx";
import { CopyButton } from "../../ui/CopyButton.tsx";
import "./accounts.css";

interface Props {
  label: string;
  user: string;
  link: PasswordLink;
}

/** A new link that sets a password. It has this page's origin, which is known to work, unlike the node's host name. */
export function LinkField({ label, user, link }: Props): ReactNode {
  const url = `${location.origin}/set-password#${link.token}`;
  return (
    <>
      <p role="status">
        Send this link to <b>{user}</b> privately: whoever opens it can set the password. It works once, until{" "}
        <ZonedTime at={Date.parse(link.expires_at)} />, and won't be shown again.
      </p>
      <div className="password-link">
        <label className="field">
          <span>{label}</span>
          <input className="input" readOnly value={url} onFocus={event => event.target.select()} />
        </label>
        <CopyButton text={url} name="Copy link" word="Copy" />
      </div>
    </>
  );
}
