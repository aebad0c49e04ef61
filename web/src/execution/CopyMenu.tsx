import type { ReactNode } from "react";
import type { RawExecution } from "../api/raw.ts";
import { namedParameters } from "../api/raw.ts";
import { address } from "../api/routes.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { curlCommand, hasSecrets, st2Command } from "../ui/commands.ts";
import { Icon } from "../ui/Icon.tsx";
import { Menu } from "../ui/Menu.tsx";

interface Props {
  raw: RawExecution;
  action: string;
}

/** The page's address, and commands that run the same action with the same parameters. */
export function CopyMenu(props: Props): ReactNode {
  return (
    <>
      <button type="button" className="button quiet" popoverTarget="copy-menu">
        <Icon name="copy" /> Copy
      </button>
      <Menu id="copy-menu" className="copy-menu">
        <Texts {...props} />
      </Menu>
    </>
  );
}

function Texts({ raw, action }: Props): ReactNode {
  const parameters = namedParameters(raw.parameters);
  const texts = {
    Link: location.href,
    "st2 command": st2Command(action, parameters, raw.pool),
    "curl command": curlCommand("POST", location.origin + address("POST /api/v1/executions"), {
      action,
      parameters,
      pool: raw.pool,
    }),
  };
  return (
    <>
      {Object.entries(texts).map(([name, text]) => (
        <CopyButton key={name} text={text} name={`Copy ${name}`} word={name} />
      ))}
      {hasSecrets(parameters) && <p>Secrets are masked. Replace the asterisks before you run a command.</p>}
    </>
  );
}
