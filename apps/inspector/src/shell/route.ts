import { signal } from "@preact/signals";

/** The part of the user interface state that is in the URL. */
export interface Route {
  readonly screen: string;
  /** Id of the selected peer, group, stream or collection. */
  readonly selected: string;
  /** The search text, without spaces around it. */
  readonly query: string;
  /** Additional state of a screen, such as its tab or the order of a table. */
  readonly screenState: Readonly<Record<string, string>>;
}

const own = new Set(["s", "sel", "q"]);

/** The current route. */
export const route = signal<Route>(readRoute(location.search));

/** The parameter of the screen's state that says where the page of its list starts. */
export const pageParameter = "from";

/** The text of the search fields. Unlike the route's `query`, it keeps the spaces that are being typed. */
export const typedQuery = signal(route.value.query);
route.subscribe(({ query }) => {
  if (query !== typedQuery.peek().trim()) typedQuery.value = query;
});

/** Takes the text of a search field. Another search begins on its first page. */
export function searchFor(text: string): void {
  typedQuery.value = text;
  const query = text.trim();
  if (query === route.value.query) return;
  const { [pageParameter]: _, ...screenState } = route.value.screenState;
  updateRoute({ query, screenState }, "replace");
}

/** Parses a route from the query of a URL. */
function readRoute(search: string): Route {
  const params = new URLSearchParams(search);
  const more = [...params].filter(([name]) => !own.has(name));
  return {
    screen: params.get("s") ?? "",
    selected: params.get("sel") ?? "",
    query: params.get("q")?.trim() ?? "",
    screenState: Object.fromEntries(more),
  };
}

/** Formats a route as the query of a URL. */
function formatRoute({ screen, selected, query, screenState }: Route): string {
  const params = new URLSearchParams();
  if (screen !== "") params.set("s", screen);
  if (selected !== "") params.set("sel", selected);
  if (query !== "") params.set("q", query);
  for (const [name, value] of Object.entries(screenState))
    if (value !== "") params.set(name, value);
  const text = params.toString();
  return text === "" ? "" : `?${text}`;
}

/** Goes to another screen. The selection and search are cleared. */
export function go(screen: string, to: Partial<Route> = {}): void {
  move({ screen, selected: "", query: "", screenState: {}, ...to }, "push");
}

/**
 * Changes a part of the route. Use "replace" for typing, which adds no history entry.
 */
export function updateRoute(to: Partial<Route>, how: "push" | "replace" = "push"): void {
  move({ ...route.value, ...to }, how);
}

/** Sets a value of the screen's additional state. */
export function setScreenState(
  name: string,
  value: string,
  how: "push" | "replace" = "push",
): void {
  updateRoute({ screenState: { ...route.value.screenState, [name]: value } }, how);
}

/** The URL of a route, for links. */
export function hrefOf(screen: string, to: Partial<Route> = {}): string {
  return `${location.pathname}${formatRoute({ screen, selected: "", query: "", screenState: {}, ...to })}`;
}

function move(to: Route, how: "push" | "replace"): void {
  const address = `${location.pathname}${formatRoute(to)}`;
  if (how === "push") history.pushState(null, "", address);
  else history.replaceState(null, "", address);
  route.value = to;
}

/** Handles the back and forward buttons of the browser. */
export function followHistory(): void {
  addEventListener("popstate", () => {
    route.value = readRoute(location.search);
  });
}
