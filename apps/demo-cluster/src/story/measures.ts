import type { ClusterView, LinkView, NodeView } from "../cluster-view.ts";
import { Telemetry } from "../contract.ts";
import { keyOf } from "./expectations.ts";

/** Smallest share of a sensor's items that an unaffected subscription must carry. */
const shareMin = 0.8;
/** Target for the mean delay of items on an idle machine. */
const lagTargetMs = 250;
/** A longer delay means that the sensor waited for another consumer. */
const lagMaxMs = 5_000;

/** A subscription to readings at some time, with the number of items that its sensor had produced. */
export interface Carried {
  readonly link: LinkView;
  readonly offered: number;
  /** The time of the sensor's report, in milliseconds of its wall clock. */
  readonly offeredAt: number;
}

/** The current subscriptions to readings between other nodes than the given one. */
export function readingsWithout(view: ClusterView, peer: string): Carried[] {
  return view.links.flatMap((link) => {
    const status = view.nodes.get(link.from)?.status;
    const apart = link.from !== peer && link.to !== peer;
    if (link.stream !== Telemetry.name || !apart || status === undefined) return [];
    return { link, offered: status.offered, offeredAt: status.at };
  });
}

/** How subscriptions have fared between two moments. */
interface Continuity {
  /** If they are `"behind"`, nothing is lost or too late so far, and the missing readings may be on their way. */
  readonly state: "whole" | "behind" | "broken";
  readonly detail: string;
}

/**
 * Follows subscriptions from `before` until they are whole or broken, and then keeps that verdict. Two seconds have only
 * twenty readings, so a consumer that is half a second late when it reports is behind, until it reports again.
 */
export function followContinuity(
  before: readonly Carried[],
  now: () => readonly Carried[],
): () => Continuity {
  let verdict = carriedOn(before, now());
  return () => {
    if (verdict.state === "behind") verdict = carriedOn(before, now());
    return verdict;
  };
}

/** Whether the same subscriptions continued and delivered all items. */
export function carriedOn(before: readonly Carried[], after: readonly Carried[]): Continuity {
  const now = new Map(after.map((one) => [keyOf(one.link), one]));
  const shares: number[] = [];
  const lags: number[] = [];
  let dropped = 0;
  let gone = 0;
  for (const old of before) {
    const later = now.get(keyOf(old.link));
    if (later === undefined || later.link.items < old.link.items) gone += 1;
    else {
      shares.push(shareOf(old, later));
      lags.push(later.link.lagMs ?? 0);
      dropped += later.link.dropped - old.link.dropped;
    }
  }
  const share = Math.min(1, ...shares);
  const lag = Math.max(0, ...lags);
  const detail =
    `${before.length} subscriptions: ${gone} ended, ${dropped} readings dropped, at least ` +
    `${Math.round(share * 100)} % of what there was to send arrived, at most ${lag.toFixed(0)} ms late (target: ${lagTargetMs})`;
  if (before.length === 0 || gone > 0 || dropped !== 0 || lag > lagMaxMs)
    return { state: "broken", detail };
  return { state: share >= shareMin ? "whole" : "behind", detail };
}

/** The share of produced items that arrived. Both ends report at different times, so rates are compared. */
function shareOf(old: Carried, later: Carried): number {
  const came = (later.link.items - old.link.items) / Math.max(1, later.link.at - old.link.at);
  const sent = (later.offered - old.offered) / Math.max(1, later.offeredAt - old.offeredAt);
  return sent === 0 ? 0 : came / sent;
}

/** The number of items that each sensor dropped for a consumer, by the sensor's name. */
export function droppedFor(nodes: readonly NodeView[], peer: string): Map<string, number> {
  return new Map(
    nodes
      .filter((node) => node.role === "sensor")
      .map((node) => [node.name, outputTo(node, peer)?.dropped ?? 0]),
  );
}

/** Differences between the account of a consumer and those of its sensors. */
export function untold(nodes: readonly NodeView[], peer: string): string[] {
  const status = nodes.find((node) => node.peer === peer)?.status;
  if (status === undefined) return ["the consumer says nothing"];
  let gaps = 0;
  const differing = nodes.flatMap((node) => {
    const output = outputTo(node, peer);
    if (node.role !== "sensor" || output === undefined) return [];
    gaps += output.dropped;
    const told = status.inputs.find((input) => input.peer === node.peer)?.dropped ?? 0;
    return told === output.dropped ? [] : [`${node.name} dropped ${output.dropped}, told ${told}`];
  });
  const { audit } = status;
  if (audit.gaps !== gaps) differing.push(`${gaps} dropped, gaps of ${audit.gaps} delivered`);
  if (audit.lost > 0) differing.push(`${audit.lost} lost without a word`);
  return differing;
}

function outputTo(node: NodeView, peer: string) {
  return node.status?.outputs.find(
    (output) => output.stream === Telemetry.name && output.peer === peer,
  );
}
