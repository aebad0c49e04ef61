/** The pages about access, which are loaded together when somebody opens one. */
import "./access.css";

export { AccessPage } from "./AccessPage.tsx";
export { DefinitionsPage } from "./DefinitionsPage.tsx";
export { KeysPage } from "./KeysPage.tsx";
export { RolesPage } from "./RolesPage.tsx";
export { TeamsPage } from "./TeamsPage.tsx";
export { UserPage } from "./UserPage.tsx";
export { UsersPage } from "./UsersPage.tsx";
