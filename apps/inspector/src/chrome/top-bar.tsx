import { SafeText } from "../parts/text.tsx";
import { hasBegun, view } from "../shell/app.ts";
import { setTheme, type Theme, theme } from "../shell/preferences.ts";
import { route, updateRoute } from "../shell/route.ts";
import { helpOpen } from "./help.tsx";

const themes: readonly (readonly [Theme, string])[] = [
  ["system", "System"],
  ["light", "Light"],
  ["dark", "Dark"],
];

/** The top bar: the network and its connection state, search, theme and help. */
export function TopBar() {
  return (
    <header class="top">
      <span class="brand">
        <svg viewBox="0 0 16 16" aria-hidden="true">
          <rect class="a" x="1" y="1" width="6" height="6" rx="1.5" />
          <rect class="b" x="9" y="1" width="6" height="6" rx="1.5" />
          <rect class="c" x="1" y="9" width="6" height="6" rx="1.5" />
          <rect class="a" x="9" y="9" width="6" height="6" rx="1.5" />
        </svg>
        mosaik
      </span>
      {hasBegun.value && <Where />}
      {hasBegun.value && <Search />}
      <span class="gap" />
      <label class="unseen" for="theme">
        Theme
      </label>
      <select
        id="theme"
        value={theme.value}
        onChange={(event) => setTheme(event.currentTarget.value as Theme)} // the options are themes
      >
        {themes.map(([value, name]) => (
          <option key={value} value={value}>
            {name}
          </option>
        ))}
      </select>
      <button type="button" class="quiet" aria-label="Keys" onClick={openHelp}>
        ?
      </button>
    </header>
  );
}

function openHelp(): void {
  helpOpen.value = true;
}

const stateWords = {
  connected: "connected",
  "no-nodes": "no node reachable",
  "no-server": "server lost",
} as const;

function Where() {
  const { network: name, reach: state } = view.value.snapshot;
  return (
    <span class="where">
      <SafeText text={name} max={40} />
      <span class={`state ${state}`} role="status">
        <span class="dot" aria-hidden="true" />
        {stateWords[state]}
      </span>
    </span>
  );
}

function Search() {
  return (
    <div role="search" class="search">
      <label class="unseen" for="search">
        Search
      </label>
      <input
        id="search"
        type="search"
        placeholder="Filter  /"
        value={route.value.query}
        onInput={(event) => updateRoute({ query: event.currentTarget.value }, "replace")}
      />
    </div>
  );
}
