/** The pages about policies, which are loaded together when somebody opens one. */
export { NewPolicyPage } from "./NewPolicyPage.tsx";
export { PoliciesPage } from "./PoliciesPage.tsx";
export { PolicyPage } from "./PolicyPage.tsx";
