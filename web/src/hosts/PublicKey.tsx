import type { ReactNode } from "react";
import type { SshKey } from "../api/hosts.ts";
import { CopyButton } from "../ui/CopyButton.tsx";

export function PublicKey({ sshKey }: { sshKey: SshKey }): ReactNode {
  return (
    <div className="public-key">
      <code>{sshKey.public_key}</code>
      <CopyButton text={sshKey.public_key} name="Copy the public key" />
    </div>
  );
}
