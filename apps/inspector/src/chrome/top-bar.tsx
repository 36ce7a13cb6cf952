import { SafeText } from "../parts/text.tsx";
import { connect, paused, source, view } from "../shell/app.ts";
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
  const kind = source.value.kind;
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
      {kind !== "none" && <Where />}
      {kind !== "none" && <Search />}
      <span class="gap" />
      {kind === "network" && (
        <button
          type="button"
          aria-pressed={paused.value}
          title="Pause the display while data is still being collected"
          onClick={togglePause}
        >
          {paused.value ? "Resume" : "Pause"}
        </button>
      )}
      {kind === "recording" && (
        <button type="button" onClick={closeRecording}>
          Close recording
        </button>
      )}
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

function closeRecording(): void {
  updateRoute({ at: undefined });
  connect();
}

function togglePause(): void {
  paused.value = !paused.value;
}

function openHelp(): void {
  helpOpen.value = true;
}

const stateWords = {
  recorded: "recording",
  connected: "connected",
  "no-nodes": "no node reachable",
  "no-server": "server lost",
} as const;

function Where() {
  const { snapshot } = view.value;
  const isLive = source.value.kind === "network";
  const state = isLive ? snapshot.reach : "recorded";
  const name = source.value.kind === "recording" ? source.value.name : snapshot.network;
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
