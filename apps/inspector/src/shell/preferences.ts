import { signal } from "@preact/signals";

/** The theme of the page. */
export type Theme = "system" | "light" | "dark";

const themeKey = "mosaik.theme";

/** The theme. */
export const theme = signal<Theme>(readTheme());

/** Sets and stores the theme. */
export function setTheme(to: Theme): void {
  theme.value = to;
  localStorage.setItem(themeKey, to);
  showTheme();
}

/** Applies the theme to the page. */
export function showTheme(): void {
  document.documentElement.dataset["theme"] = theme.value;
}

function readTheme(): Theme {
  const stored = localStorage.getItem(themeKey);
  return stored === "light" || stored === "dark" ? stored : "system";
}
