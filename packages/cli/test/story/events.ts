// Compares the events that nodes report with what has really happened.

import { groupEvents, isRoutine } from "../../../../apps/inspector/src/model/event-groups.ts";
import { emptySnapshot, type Peer } from "../../../../apps/inspector/src/model/snapshot.ts";
import type { Actor } from "./stage.ts";

/** A line of `mosaik events --json`. */
export interface ReportedEvent {
  readonly event: string;
  /** The node that reports it. */
  readonly peer: string;
  readonly at: string;
  readonly facts: Readonly<Record<string, string | number | boolean>>;
}

/** Returns the events that say something false, and the ends of programs that no event tells. */
export function faultsOfEvents(
  events: readonly ReportedEvent[],
  actors: readonly Actor[],
): string[] {
  const untold = actors.filter(
    ({ peer, end }) =>
      end !== undefined &&
      !events.some(({ event, facts }) => event === "peer.departed" && facts["peer"] === peer),
  );
  return [
    ...events
      .filter((event) => !isTrue(event, actors))
      .map((event) => `false: ${JSON.stringify(event)}`),
    ...untold.map(({ name, peer }) => `no event tells the end of ${name ?? peer}`),
  ];
}

/** Returns what is wrong with the lines that the inspector makes of the events. A program joins once and ends once. */
export function faultsOfLines(
  events: readonly ReportedEvent[],
  actors: readonly Actor[],
): string[] {
  const reports = events
    .map(({ event: name, peer, at: time, facts }, sequence) => {
      const at = Date.parse(time);
      const run = actors.findLast((one) => one.peer === peer && one.startedAtMs <= at);
      return {
        kind: "event" as const,
        name,
        peer,
        at,
        facts,
        sequence,
        startedAt: run?.startedAtMs ?? 0,
      };
    })
    .sort((a, b) => a.at - b.at);
  // The grouping only reads ids, addresses and sections.
  const peerOf = ({ peer, address }: Actor) =>
    ({ id: peer, entry: { addresses: [address] }, sections: new Map() }) as unknown as Peer;
  const snapshot = {
    ...emptySnapshot,
    peers: new Map(actors.flatMap((one) => (one.end ? [] : [[one.peer, peerOf(one)]]))),
    departed: actors.flatMap((one) => (one.end ? { ...peerOf(one), leftAt: one.end.atMs } : [])),
  };
  const lines = groupEvents(reports, reports.length, (event) => !isRoutine(event), snapshot);
  const faults = lines
    .filter(({ event }) => event.name === "dial.failed")
    .map(({ event }) => `a line of its own: ${JSON.stringify(event)}`);
  for (const [peer, runs] of Map.groupBy(actors, (one) => one.peer)) {
    const count = (name: string): number =>
      lines.filter(({ event, subject }) => event.name === name && subject === peer).length;
    const [joined, departed] = [count("peer.discovered"), count("peer.departed")];
    const joinedMax = peer === actors[0]?.peer ? 0 : runs.length;
    if (joined > joinedMax || departed !== runs.filter(({ end }) => end).length)
      faults.push(
        `${runs[0]?.name ?? peer} has joined ${joined} times, and departed ${departed} times`,
      );
  }
  return faults;
}

function isTrue({ event, at, facts }: ReportedEvent, actors: readonly Actor[]): boolean {
  const atMs = Date.parse(at);
  const begun = actors.filter(({ startedAtMs }) => startedAtMs <= atMs);
  const ended = actors.filter(({ end }) => end !== undefined && end.atMs <= atMs);
  const isAbout = ({ peer }: Actor): boolean => facts["peer"] === peer;
  switch (event) {
    case "peer.discovered":
      return begun.some(isAbout);
    case "peer.departed":
      return ended.some(
        (one) => isAbout(one) && (one.end?.how === "left") === (facts["reason"] === "left"),
      );
    case "dial.failed":
      return ended.some(({ peer, address }) =>
        [peer, address].some((one) => String(facts["target"]).includes(one)),
      );
    case "group.leader-changed":
      return begun.some(
        ({ peer, isDataNode }) => isDataNode && String(facts["leader"]).startsWith(peer),
      );
    default:
      // Nothing in the story is refused, too slow or broken.
      return !/refused|too-slow|halted|conflict|alarm|failed|missed/.test(event);
  }
}
