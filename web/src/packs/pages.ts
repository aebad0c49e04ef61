/** The pages about packs, which are loaded together when somebody opens one. */
export { InstallationPage } from "./InstallationPage.tsx";
export { PackPage } from "./PackPage.tsx";
export { PacksPage } from "./PacksPage.tsx";
