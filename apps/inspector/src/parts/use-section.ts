import type { Section } from "@mosaik/transport";
import { computed } from "@preact/signals";
import { useMemo, useRef } from "preact/hooks";
import { view } from "../shell/app.ts";
import { readSection } from "../shell/nodes.ts";
import { usePoll } from "./use-read.ts";

/** The state of a section that is shown live. */
export type SectionState<Value> =
  | { readonly state: "waiting" }
  | { readonly state: "ready"; readonly value: Value }
  /** The section is not available, with the reason and a way to retry. */
  | { readonly state: "unavailable"; readonly why: string; readonly again?: () => void };

/** Keeps reading a section of a node while the component is mounted. */
export function useSection<Value, Query>(
  peer: string,
  section: Section<Value, Query>,
  query: Query,
  everyMs: number,
  isOn = true,
): SectionState<Value> {
  const why = useMemo(
    () => computed(() => whyMissing(peer, section.name)),
    [peer, section.name],
  ).value;
  const source = `${peer} ${section.name}`;
  const { value, error, refresh } = usePoll(
    `${source} ${JSON.stringify(query)}`,
    (signal) => readSection(peer, section, query, signal),
    { everyMs, isOn: isOn && why === undefined },
  );
  // The answer to the previous query stays until the next one arrives, so that turning a page does not flicker.
  const last = useRef<{ readonly source: string; readonly value: Value } | undefined>(undefined);
  if (value !== undefined) last.current = { source, value };
  if (why !== undefined) return { state: "unavailable", why };
  if (error !== undefined) {
    return { state: "unavailable", why: `${error.message} (${error.code})`, again: refresh };
  }
  return last.current?.source === source
    ? { state: "ready", value: last.current.value }
    : { state: "waiting" };
}

/** Keeps reading a section of several nodes while the component is mounted: the values of those that provide it. */
export function useSections<Value>(
  peers: readonly string[],
  section: Section<Value, unknown>,
  everyMs: number,
): ReadonlyMap<string, Value> {
  const providing = peers.filter((peer) => whyMissing(peer, section.name) === undefined);
  const readAll = async (signal: AbortSignal): Promise<ReadonlyMap<string, Value>> => {
    const reads = providing.map(
      async (peer) => [peer, await readSection(peer, section, undefined, signal)] as const,
    );
    // The screen of nodes says which of them cannot be inspected.
    const settled = await Promise.allSettled(reads);
    return new Map(settled.flatMap((each) => (each.status === "fulfilled" ? [each.value] : [])));
  };
  return usePoll(`${providing.join()} ${section.name}`, readAll, { everyMs }).value ?? new Map();
}

function whyMissing(peer: string, name: string): string | undefined {
  const { access } = view.value.snapshot.peers.get(peer) ?? {};
  if (access?.state !== "open") return "This node cannot be inspected at the moment.";
  return access.sections.includes(name)
    ? undefined
    : "This node does not provide this information.";
}
