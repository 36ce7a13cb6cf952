import { computed, signal } from "@preact/signals";

/** The theme of the page. */
export type Theme = "system" | "light" | "dark";

const themeKey = "mosaik.theme";

/** The theme. */
export const theme = signal<Theme>(readTheme());

const darkSystem = matchMedia("(prefers-color-scheme: dark)");
const isSystemDark = signal(darkSystem.matches);
darkSystem.addEventListener("change", ({ matches }) => {
  isSystemDark.value = matches;
});

/** Whether the page is dark. A canvas must be painted again when this changes. */
export const isDark = computed(() =>
  theme.value === "system" ? isSystemDark.value : theme.value === "dark",
);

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
