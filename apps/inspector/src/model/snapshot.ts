import { FunctionsSection } from "@mosaik/functions/internal";
import { GroupsSection } from "@mosaik/groups/internal";
import type { Infer } from "@mosaik/primitives";
import { validate } from "@mosaik/primitives/internal";
import { ClientSection, ViewsSection } from "@mosaik/store/internal";
import { StreamsSection, TopicsSection } from "@mosaik/streams/internal";
import { NodeSection, type Section } from "@mosaik/transport";
import { applyDelta, difference, type Plain } from "@mosaik/transport/internal";
import {
  advanceWindow,
  type Earlier,
  type RateWindow,
  rateSpanMs,
  samplesIn,
} from "mosaik/internal";
import type { Access, Entry, Fact, Reach } from "./fact.ts";

/** A value of a section, with the time at which it arrived. */
interface Sample {
  readonly at: number;
  readonly value: Plain;
  /** The value before it, at the beginning and at the end of a time in which the section did not change. */
  readonly pause?: readonly Sample[] | undefined;
}

/** The value of a section, with an earlier one for computing rates. */
interface SectionValue {
  readonly at: number;
  readonly value: Plain;
  /** The time between this value and the one before it, or 0 for the first value. */
  readonly afterMs: number;
  readonly window: RateWindow<Sample> | undefined;
}

/** Everything that is known about a peer. */
export interface Peer {
  readonly id: string;
  readonly entry: Entry | undefined;
  readonly access: Access | undefined;
  readonly sections: ReadonlyMap<string, SectionValue>;
  /** Time of the last update of its entry or a section, ms. */
  readonly heardAt: number;
}

/** The state of the network at a time. Immutable; unchanged parts are shared. */
export interface Snapshot {
  /** Time of the last fact, ms; 0 without facts. */
  readonly at: number;
  readonly network: string;
  /** The node through which the inspector looks. */
  readonly me: string;
  readonly reach: Reach;
  readonly peers: ReadonlyMap<string, Peer>;
  /** The last known state of the peers that have left, the newest last. */
  readonly departed: readonly (Peer & { readonly leftAt: number })[];
}

/** Most departed peers that are kept. */
const departedMax = 64;

/** The sections that count flows. Only they keep the earlier values that the rate of a slow flow needs. */
const flowSections: ReadonlySet<string> = new Set(
  [StreamsSection, TopicsSection, FunctionsSection, GroupsSection, ClientSection, ViewsSection].map(
    ({ name }) => name,
  ),
);

/** A section that has never changed counts as idle once its node has gone on reporting for this long, in milliseconds. */
const idleAfterMs = 10_000;

/** The snapshot before any fact. */
export const emptySnapshot: Snapshot = {
  at: 0,
  network: "",
  me: "",
  reach: "connected",
  peers: new Map(),
  departed: [],
};

/** Applies facts to a snapshot. */
export function applyFacts(snapshot: Snapshot, facts: readonly Fact[]): Snapshot {
  if (facts.length === 0) return snapshot;
  const draft = { ...snapshot, peers: new Map(snapshot.peers) };
  for (const fact of facts) {
    draft.at = Math.max(draft.at, fact.at);
    applyFact(draft, fact);
  }
  return draft;
}

type Draft = { -readonly [K in keyof Snapshot]: Snapshot[K] } & { peers: Map<string, Peer> };

function applyFact(draft: Draft, fact: Fact): void {
  switch (fact.kind) {
    case "began":
      draft.network = fact.network;
      draft.me = fact.me;
      return;
    case "reach":
      draft.reach = fact.reach;
      return;
    case "left":
      return removePeer(draft, fact.peer);
    case "entry":
      return updatePeer(draft, fact.peer, { entry: fact.entry, heardAt: fact.at });
    case "access":
      return applyAccess(draft, fact);
    case "section":
      return applySection(draft, fact);
    case "event":
      return; // events are stored separately
  }
}

function updatePeer(draft: Draft, id: string, to: Partial<Peer>): void {
  const known = draft.peers.get(id);
  const { heardAt = draft.at, ...rest } = to;
  const fresh = { id, entry: undefined, access: undefined, sections: new Map(), heardAt };
  draft.peers.set(id, {
    ...(known ?? fresh),
    ...rest,
    heardAt: Math.max(heardAt, known?.heardAt ?? 0),
  });
}

function removePeer(draft: Draft, id: string): void {
  const peer = draft.peers.get(id);
  if (peer === undefined) return;
  draft.peers.delete(id);
  draft.departed = [...draft.departed, { ...peer, leftAt: draft.at }].slice(-departedMax);
}

/** Also forgets the sections that the peer no longer has, such as those of a data node that has lost its grant. */
function applyAccess(draft: Draft, { peer, access }: Fact & { kind: "access" }): void {
  if (access.state !== "open") return updatePeer(draft, peer, { access });
  const held = [...(draft.peers.get(peer)?.sections ?? [])];
  const sections = new Map(held.filter(([name]) => access.sections.includes(name)));
  updatePeer(draft, peer, { access, sections });
}

function applySection(
  draft: Draft,
  { peer: id, name, delta, at }: Fact & { kind: "section" },
): void {
  const known = draft.peers.get(id);
  const held = known?.sections.get(name);
  const applied = applyDelta(held?.value, delta);
  if (applied === undefined) return; // The page could not decode the message before this one. The next feed starts anew.
  // Every feed begins with the whole state, most of which the page already has.
  if (held !== undefined && "to" in delta && difference(held.value, delta.to) === undefined) return;
  const first = held && { at: held.at, value: held.value };
  const pause = flowSections.has(name) ? first && pauseAfter(first, at, known) : undefined;
  const latest: Sample = { at, value: applied.value, pause };
  const earlier = held?.window ?? (first && { before: first, next: first });
  const keep = flowSections.has(name) ? (sample: typeof latest) => sample : undefined;
  const window = earlier && advanceWindow(earlier, latest, (sample) => at - sample.at, keep);
  const sections = new Map(known?.sections).set(name, {
    at,
    value: latest.value,
    afterMs: at - (held?.at ?? at),
    window,
  });
  updatePeer(draft, id, { sections, heardAt: at });
}

/**
 * Only changes are sent, so a value that follows a pause would seem to have grown during all of it. Most sections are
 * read twice as often as the node's clock, so the former value still held half of that interval ago.
 */
function pauseAfter(held: Sample, at: number, peer: Peer | undefined): Sample[] | undefined {
  const everyMs = reportIntervalOf(peer);
  if (everyMs <= 0 || at - held.at < Math.max(rateSpanMs, 1.5 * everyMs)) return undefined;
  return [held, { at: at - everyMs / 2, value: held.value }];
}

/** How often a node reports its clock, in milliseconds, or 0 if that is unknown. It grows with the size of the network. */
function reportIntervalOf(peer: Peer | undefined): number {
  return peer?.sections.get(NodeSection.name)?.afterMs ?? 0;
}

/** Cached results of validation. Invalid values count as missing. */
const checked = new WeakMap<object, { readonly fits: unknown }>();

/** A section of a peer, if it is present and valid. */
export function sectionOf<Value, Query>(
  peer: Peer | undefined,
  section: Section<Value, Query>,
): Value | undefined {
  return checkedValue(peer?.sections.get(section.name)?.value, section);
}

/** An earlier value of a section, a few seconds older, with all the values that are kept for its rates. */
export function earlierOf<Value, Query>(
  peer: Peer,
  section: Section<Value, Query>,
): Earlier<Value> | undefined {
  const held = peer.sections.get(section.name);
  if (held === undefined) return undefined;
  const { window } = held;
  const spanMs = held.at - (window?.before ?? held).at;
  // Only changes are sent, so the last rate would stand for ever. The node's clock always changes, and shows that the
  // node is still reporting.
  const reportedAt = Math.max(held.at, peer.sections.get(NodeSection.name)?.at ?? 0);
  const quietMs = reportedAt - held.at;
  const isQuiet = quietMs > (window === undefined ? idleAfterMs : 2 * spanMs);
  const value = checkedValue(isQuiet ? held.value : window?.before.value, section);
  const elapsedMs = isQuiet ? quietMs : spanMs;
  if (value === undefined || elapsedMs <= 0) return undefined;
  const kept = (window ? samplesIn(window) : []).flatMap((one) => [...(one.pause ?? []), one]);
  const history = [...kept, held].flatMap((sample) => {
    const past = checkedValue(sample.value, section);
    return past === undefined ? [] : [{ value: past, elapsedMs: reportedAt - sample.at }];
  });
  return {
    value,
    elapsedMs,
    history,
    reporting: { atMs: reportedAt, everyMs: reportIntervalOf(peer) },
  };
}

function checkedValue<Value, Query>(
  value: Plain,
  section: Section<Value, Query>,
): Value | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const known = checked.get(value);
  if (known !== undefined) return known.fits as Infer<typeof section.value>; // validated with this section
  const result = validate(section.value, value);
  const fits = result.ok ? result.value : undefined;
  checked.set(value, { fits });
  return fits;
}
