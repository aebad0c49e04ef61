/** The pages about hosts, which are loaded together when somebody opens one. */
import "./hosts.css";

export { HostPage } from "./HostPage.tsx";
export { HostsPage } from "./HostsPage.tsx";
export { SshKeysPage } from "./SshKeysPage.tsx";
