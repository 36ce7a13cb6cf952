import type { GroupMembership } from "@mosaik/groups/internal";
import type { ConsumedStream, ProducedStream } from "@mosaik/streams/internal";

const common = { codec: "json/1", version: 1, sensitive: false, online: true };

/** A producer without consumers, as the streams service reports it. The stream's id is its name. */
export function producedStream(stream: string, differs: object = {}): ProducedStream {
  return {
    ...common,
    name: stream,
    stream,
    incarnation: "i",
    sequence: 0,
    recentPerSecond: 0,
    lost: { total: 0, lastHour: 0 },
    losses: [],
    lag: { policy: "drop-oldest", maxItems: 32, maxBytes: 1_000 },
    consumers: {},
    refused: {},
    refusedSends: 0,
    ...differs,
  };
}

/** A consumer without producers, as the streams service reports it. The stream's id is its name. */
export function consumedStream(stream: string, differs: object = {}): ConsumedStream {
  return {
    ...common,
    name: stream,
    stream,
    key: "k",
    items: 0,
    taken: 0,
    bytes: 0,
    gaps: 0,
    gapsLastHour: 0,
    gapsFrom: {},
    unreadable: { total: 0, lastHour: 0 },
    filtered: 0,
    producers: {},
    refusals: {},
    ...differs,
  };
}

/** A follower's report of the group `ledger`, in which all `voters` are connected and the first of them leads. */
export function membership(
  me: string,
  voters: readonly string[],
  differs: object = {},
): GroupMembership {
  const members = voters.map((peer) => [
    `${peer}#1`,
    { peer, kind: "data", voting: true, bonded: true },
  ]);
  return {
    machine: "ledger",
    preference: "normal",
    me: `${me}#1`,
    version: 1,
    state: "running",
    term: 1,
    role: "follower",
    leader: `${voters[0]}#1`,
    instance: "i",
    conflicts: [],
    online: true,
    durable: true,
    commit: 9,
    alarms: [],
    lastIndex: 9,
    lastTerm: 1,
    applied: 9,
    lag: 0,
    observers: 0,
    members: Object.fromEntries(members),
    ...differs,
  };
}
