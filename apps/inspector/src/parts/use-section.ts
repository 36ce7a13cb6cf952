import { MosaikError } from "@mosaik/primitives";
import type { Section } from "@mosaik/transport/advanced";
import { computed, useSignal } from "@preact/signals";
import { useEffect, useMemo } from "preact/hooks";
import { inspectionOf, source } from "../shell/app.ts";
import { route } from "../shell/route.ts";

/** The state of a section that is shown live. */
export type SectionState<Value> =
  | { readonly state: "waiting" }
  | { readonly state: "ready"; readonly value: Value }
  /** The section is not available, with the reason and a way to retry. */
  | { readonly state: "unavailable"; readonly why: string; readonly again?: () => void };

/** Follows a section of a node while the component is mounted. Only works in the live network. */
export function useSection<Value, Query>(
  peer: string,
  section: Section<Value, Query>,
  query: Query,
  everyMs: number,
  isOn = true,
): SectionState<Value> {
  const state = useSignal<SectionState<Value>>({ state: "waiting" });
  const turn = useSignal(0);
  const isLive = source.value.kind === "network" && route.value.at === undefined;
  // A component whose props do not change must still learn that the inspection was opened again.
  const inspection = useMemo(() => computed(() => inspectionOf(peer)), [peer]).value;
  useEffect(() => {
    const stop = new AbortController();
    const { signal } = stop;
    const none = (why: string, again?: () => void): void => {
      if (!signal.aborted) state.value = { state: "unavailable", why, ...(again && { again }) };
    };
    const again = (): void => {
      state.value = { state: "waiting" };
      turn.value += 1;
    };
    if (!isOn) return;
    if (!isLive) return none("This is only available for a live network.");
    if (inspection === undefined) return none("This node cannot be inspected at the moment.");
    if (!inspection.sections.has(section.name))
      return none("This node does not provide this information.");
    const follow = async (): Promise<void> => {
      for await (const value of inspection.follow(section, { query, everyMs, signal })) {
        state.value = { state: "ready", value };
      }
    };
    follow().catch((error: unknown) => none(causeOf(error), again));
    return () => stop.abort();
  }, [inspection, section.name, JSON.stringify(query), isLive, isOn, turn.value]);
  return state.value;
}

/** Follows a section of several nodes while the component is mounted: the values of those that provide it. */
export function useSections<Value>(
  peers: readonly string[],
  section: Section<Value, unknown>,
  everyMs: number,
): ReadonlyMap<string, Value> {
  const values = useSignal<ReadonlyMap<string, Value>>(new Map());
  const isLive = source.value.kind === "network" && route.value.at === undefined;
  const inspections = (isLive ? peers : [])
    .flatMap((peer) => inspectionOf(peer) ?? [])
    .filter(({ sections }) => sections.has(section.name));
  useEffect(() => {
    const stop = new AbortController();
    const { signal } = stop;
    for (const inspection of inspections) {
      const follow = async (): Promise<void> => {
        for await (const value of inspection.follow(section, { everyMs, signal })) {
          if (!signal.aborted) values.value = new Map(values.value).set(inspection.peer, value);
        }
      };
      follow().catch(() => {}); // the screen of nodes says which cannot be inspected
    }
    return () => {
      stop.abort();
      values.value = new Map();
    };
  }, [inspections.map(numberOf).join(), section.name]);
  return values.value;
}

const numbers = new WeakMap<object, number>();
let count = 0;

/** A number for each inspection: one that was opened again has another one. */
function numberOf(inspection: object): number {
  const number = numbers.get(inspection) ?? ++count;
  numbers.set(inspection, number);
  return number;
}

function causeOf(error: unknown): string {
  if (error instanceof MosaikError) return `${error.message} (${error.code})`;
  return error instanceof Error ? error.message : String(error);
}
