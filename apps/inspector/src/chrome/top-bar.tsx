import { useState } from "preact/hooks";
import { hasDataNodes } from "../model/data.ts";
import { SafeText } from "../parts/text.tsx";
import { FoundJobs } from "../screens/queues/found-jobs.tsx";
import { hasBegun, view } from "../shell/app.ts";
import { setTheme, type Theme, theme } from "../shell/preferences.ts";
import { route, searchFor, typedQuery } from "../shell/route.ts";
import { helpOpen } from "./help.tsx";

const logo = new URL("../../../../docs/images/logo.svg", import.meta.url).href;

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
        <img src={logo} alt="" />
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

/** Filters the present screen, and finds jobs in all queues. */
function Search() {
  const [hasFocus, setHasFocus] = useState(false);
  const text = route.value.query.slice(0, 256);
  /** The text for which Enter was pressed, until the search has answered it. */
  const [entered, setEntered] = useState("");
  return (
    <div
      role="search"
      class="search"
      onFocusIn={() => setHasFocus(true)}
      onFocusOut={({ currentTarget, relatedTarget }) =>
        setHasFocus(relatedTarget instanceof Node && currentTarget.contains(relatedTarget))
      }
    >
      <label class="unseen" for="search">
        Search
      </label>
      <input
        id="search"
        type="search"
        placeholder="Filter, or find a job  /"
        value={typedQuery.value}
        onInput={(event) => {
          setEntered("");
          searchFor(event.currentTarget.value);
        }}
        onKeyDown={({ key, isComposing }) => {
          if (key === "Enter" && !isComposing) setEntered(text);
        }}
      />
      {hasFocus && text !== "" && hasDataNodes(view.value.snapshot) && (
        <FoundJobs text={text} isEntered={entered === text} onAnswered={() => setEntered("")} />
      )}
    </div>
  );
}
