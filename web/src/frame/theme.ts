import { preference } from "../preference.ts";

/** The page's colours follow the system unless a theme is chosen. */
export const THEMES = ["system", "light", "dark"] as const;

export const themePreference = preference("theme", "system", value => THEMES.some(theme => theme === value));

function apply(): void {
  const theme = themePreference.get();
  if (theme === "system") delete document.documentElement.dataset.theme;
  else document.documentElement.dataset.theme = theme;
}

themePreference.subscribe(apply);
apply();
