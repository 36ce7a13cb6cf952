import { signal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { screens } from "../screens/index.ts";
import { go, route, setScreenState } from "../shell/route.ts";

/** True while the help is open. */
export const helpOpen = signal(false);

/** Time after `g` in which the next key selects a screen, ms. */
const chordMs = 1_500;
let chordUntil = 0;

/** Handles the global keyboard shortcuts, except while the user types. */
export function onKey(event: KeyboardEvent): void {
  if (event.metaKey || event.ctrlKey || event.altKey) return;
  if (event.key === "Escape" && helpOpen.value) {
    helpOpen.value = false;
    return;
  }
  if (isTyping(event.target)) return;
  const isChord = performance.now() < chordUntil;
  chordUntil = 0;
  if (isChord) {
    const screen = screens.find(({ key }) => key === event.key);
    if (screen !== undefined) go(screen.id);
  } else if (event.key === "g") chordUntil = performance.now() + chordMs;
  else if (event.key === "/") {
    event.preventDefault();
    document.getElementById("search")?.focus();
  } else if (event.key === "?") helpOpen.value = !helpOpen.value;
  else if (event.key === "t" && route.value.screen === "topology") {
    setScreenState("as", route.value.screenState["as"] === "table" ? "" : "table");
  }
}

function isTyping(target: EventTarget | null): boolean {
  if (target instanceof HTMLInputElement)
    return !["checkbox", "radio", "range"].includes(target.type);
  return target instanceof HTMLTextAreaElement || target instanceof HTMLSelectElement;
}

const others = [
  ["/", "Search"],
  ["?", "This help"],
  ["t", "Topology: drawings or tables"],
  ["+ - 0", "In a drawing: zoom in, zoom out, fit"],
  ["← ↑ → ↓", "In a drawing: pan"],
] as const;

function closeHelp(): void {
  helpOpen.value = false;
}

/** The dialog with keyboard shortcuts. */
export function Help() {
  const dialog = useRef<HTMLDialogElement>(null);
  const isOpen = helpOpen.value;
  useLayoutEffect(() => {
    if (isOpen) dialog.current?.showModal();
    else dialog.current?.close();
  }, [isOpen]);
  return (
    <dialog ref={dialog} aria-labelledby="help-title" onClose={closeHelp}>
      <h2 id="help-title">Keys</h2>
      <dl class="keys">
        {screens.map(({ key, title }) =>
          key === undefined ? null : <Row key={title} keys={`g ${key}`} what={title} />,
        )}
        {others.map(([keys, what]) => (
          <Row key={keys} keys={keys} what={what} />
        ))}
      </dl>
      <button type="button" onClick={closeHelp}>
        Close
      </button>
    </dialog>
  );
}

function Row({ keys, what }: { readonly keys: string; readonly what: string }) {
  return (
    <div>
      <dt>
        <kbd>{keys}</kbd>
      </dt>
      <dd>{what}</dd>
    </div>
  );
}
