import type { Event } from "../events.ts";
import type { Check, Truth } from "./truth.ts";

type ViewState = Extract<Event, { kind: "view" }>;

/** A view is at all times the fold of the items before its version, except for as many as it counts as missed. */
export class ViewCheck implements Check {
  readonly #truth: Truth;
  /** The hashes that any view has reported, by its entries. */
  readonly #hashes: Map<string, string>;
  #state: ViewState | undefined;

  constructor(truth: Truth, hashes: Map<string, string>) {
    this.#truth = truth;
    this.#hashes = hashes;
  }

  take(event: Event): string | undefined {
    if (event.kind !== "view") return undefined;
    this.#state = event;
    this.#truth.count("viewStates");
    const { entries, places, missed, hash } = event;
    if (this.#truth.isCalm && missed > 0) return `missed ${missed} items without any failure`;
    for (const [id, { ranges, wrong }] of Object.entries(entries)) {
      if (wrong > 0) return `folded ${wrong} wrong items of ${id}`;
      if (ranges.some(([from], index) => from < (ranges[index - 1]?.[1] ?? 0))) {
        return `folded items of ${id} twice or out of order: ${ranges.join(" ")}`;
      }
      const { incarnation = "", sequence = 0 } = places[this.#truth.run(id).peer] ?? {};
      if (incarnation < id || (incarnation === id && sequence < endOf(event, id))) {
        return `contains items of ${id} that are after its version`;
      }
    }
    const text = JSON.stringify(entries);
    if (hash !== "" && (this.#hashes.get(text) ?? hash) !== hash) {
      return "has another hash than a view with the same entries";
    }
    if (hash !== "") this.#hashes.set(text, hash);
    return this.#uncounted(event, false);
  }

  unready(): string[] {
    return [];
  }

  unfinished(): string[] {
    const state = this.#state;
    if (state === undefined) return ["has no state"];
    const behind = this.#truth.behind(state.places);
    if (behind.length > 0) return behind;
    return [this.#uncounted(state, true) ?? []].flat();
  }

  /** Compares the items that are not folded with `missed`. In the end, all that keepers have stored count too. */
  #uncounted(state: ViewState, isEnd: boolean): string | undefined {
    let lacking = 0;
    for (const { id, peer, storedTo } of this.#truth.runs.values()) {
      const place = state.places[peer];
      const end = Math.max(
        endOf(state, id),
        place?.incarnation === id ? place.sequence : 0,
        isEnd ? storedTo : 0,
      );
      const ranges = state.entries[id]?.ranges ?? [];
      lacking += end - ranges.reduce((sum, [from, to]) => sum + to - from, 0);
    }
    return lacking > state.missed ? `lacks ${lacking} items and counts ${state.missed}` : undefined;
  }
}

function endOf({ entries }: ViewState, run: string): number {
  return entries[run]?.ranges.at(-1)?.[1] ?? 0;
}
