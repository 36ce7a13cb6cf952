import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { consumedStream, producedStream } from "../../test/operations/sections.ts";
import {
  type ConnectivityCauseKind,
  connectivityCauseKinds,
  explainDisconnect,
} from "./connectivity.ts";
import type { NodeReport } from "./report.ts";

const address = (peer: string) => `/ip4/10.0.0.${peer === "one" ? 1 : 2}/tcp/4180`;

function entry(peer: string) {
  return {
    tags: [],
    addresses: [address(peer)],
    offers: {},
    tickets: 0,
    version: { epoch: 0, sequence: 0 },
    signedAt: 0,
    ageMs: 0,
  };
}

/** The report of a healthy node that knows the other. */
function side(peer: "one" | "two", differs: Partial<NodeReport> = {}): NodeReport {
  const other = peer === "one" ? "two" : "one";
  return {
    peer,
    readAt: new Date(1_000_000),
    node: {
      network: "weather",
      peer,
      tags: [],
      seeds: [],
      addresses: [address(peer)],
      services: [],
      packages: {},
      runtime: "test",
      now: 1_000_000,
      startedAt: 0,
    },
    connections: {},
    dials: {},
    refusals: [],
    catalog: {
      me: entry(peer),
      neighbours: [],
      peers: { [other]: entry(other) },
      size: 1,
      refused: {},
    },
    streams: { produced: {}, consumed: {} },
    ...differs,
  };
}

const node = (differs: object): Partial<NodeReport> => ({
  node: { ...(side("one").node as NonNullable<NodeReport["node"]>), ...differs },
});
const failed = (target: string, detail: string, tried?: { address: string; reason: string }[]) => ({
  dials: {
    [target]: [{ at: 5, tookMs: 1, ok: false, detail, reason: "r", ...(tried ? { tried } : {}) }],
  },
});
const refusal = (reason: string) => ({
  refusals: [{ at: 5, peer: "one", address: "x", reason }],
});
const consuming = (differs: object = {}): Partial<NodeReport> => ({
  streams: {
    produced: {},
    consumed: {
      1: consumedStream("s1", { name: "reading", ...differs }),
    },
  },
});
const producing = (differs: object = {}): Partial<NodeReport> => ({
  streams: {
    produced: {
      s1: producedStream("s1", differs),
    },
    consumed: {},
  },
});
const connection = {
  connections: {
    two: { direction: "outbound", address: "x", path: "relay", rttMs: 20, since: 0, protocols: {} },
  },
} as const;
const stranger = { catalog: { me: entry("one"), neighbours: [], peers: {}, size: 0, refused: {} } };
const tried = [{ address: "/ip4/10.0.0.2/tcp/4180", reason: "connection refused" }];

const cases: readonly (readonly [
  kind: ConnectivityCauseKind,
  what: string,
  one: Partial<NodeReport>,
  two: Partial<NodeReport>,
  words: RegExp,
])[] = [
  ["connected", "a connection", connection, {}, /through a relay, with .* 20 ms/],
  [
    "disappeared",
    "a node that is gone",
    { disappeared: { two: { tags: ["name=db-2"], offers: {}, at: 960_000 } } },
    { node: undefined },
    /^db-2 disappeared 40 s ago/,
  ],
  [
    "different-network",
    "two names",
    {},
    node({ network: "whether", peer: "two" }),
    /"weather".*"whether"/,
  ],
  [
    "different-network",
    "a dial",
    failed("10.0.0.2:4180", "different-network"),
    {},
    /different names/,
  ],
  ["different-network", "a refusal", {}, refusal("different-network"), /different names/],
  ["wrong-secret", "a dial", failed("two", "wrong-secret"), {}, /different network secrets/],
  ["wrong-secret", "a refusal", {}, refusal("wrong-secret"), /different network secrets/],
  ["not-admitted", "a dial", failed("two", "not-admitted"), {}, /banned, or has no valid ticket/],
  ["not-admitted", "a refusal", {}, refusal("not-admitted"), /banned, or has no valid ticket/],
  ["incompatible", "a dial", failed("two", "peer-version"), {}, /versions/],
  ["no-capacity", "a dial", failed("two", "no-capacity"), {}, /maximum number of connections/],
  [
    "refused-by-predicate",
    "the producer's predicate",
    consuming({ refusals: { two: "not-allowed" } }),
    producing({ refused: { one: { at: 1, reason: "not-allowed" } } }),
    /"reading": the producer's `allow`/,
  ],
  [
    "refused-by-predicate",
    "the consumer's",
    consuming({ refusals: { two: "not-wanted" } }),
    producing(),
    /`peers`/,
  ],
  [
    "incompatible-stream",
    "versions",
    consuming({ version: 2, refusals: { two: "incompatible" } }),
    producing(),
    /version 2.*version 1/,
  ],
  [
    "too-slow",
    "a slow consumer",
    consuming({ refusals: { two: "too-slow" } }),
    producing(),
    /behind/,
  ],
  [
    "no-capacity",
    "a busy producer",
    consuming({ refusals: { two: "overloaded" } }),
    producing(),
    /busy with other subscriptions/,
  ],
  [
    "state-failed",
    "a state that throws",
    consuming({ refusals: { two: "state-failed" } }),
    producing(),
    /initial state/,
  ],
  ["clock", "an hour", stranger, node({ now: 4_600_000 }), /differ by 3600 s/],
  [
    "clock",
    "entries of the future",
    { catalog: { ...stranger.catalog, refused: { future: 3 } }, ...node({}) },
    { catalog: undefined, node: undefined },
    /refused 3 catalog entries/,
  ],
  [
    "behind-nat",
    "a node without a relay",
    {},
    { reachability: { state: "hidden", viaRelays: false, reachedBy: 0, failedBy: ["three"] } },
    /NAT.*no relay/,
  ],
  ["unreachable", "a dial", failed("two", "unreachable", tried), {}, /connection refused/],
  [
    "no-address",
    "two pages",
    node({ addresses: [] }),
    node({ addresses: [], peer: "two" }),
    /neither node accepts/,
  ],
  ["unknown-peer", "a lonely node", stranger, {}, /no other node at all/],
  [
    "connection-lost",
    "an old connection",
    { dials: { two: [{ at: 1, tookMs: 1, ok: true }] } },
    {},
    /connected before/,
  ],
  ["nothing-wanted", "nothing to do", {}, {}, /nothing|no stream/],
  [
    "cannot-look",
    "a shut door",
    {},
    { catalog: undefined, node: undefined },
    /cannot be inspected/,
  ],
];

describe("the explanation of why two nodes are not connected", () => {
  it.each(cases)("%s: %s", (kind, _what, one, two, words) => {
    const [first] = explainDisconnect(side("one", one), side("two", two));
    expect(first).toMatchObject({ kind, text: expect.stringMatching(words) });
    const [mirrored] = explainDisconnect(side("two", two), side("one", one));
    expect(mirrored?.kind).toBe(kind);
  });

  it("covers every kind of cause", () => {
    expect(new Set(cases.map(([kind]) => kind))).toEqual(new Set(connectivityCauseKinds));
  });

  it("lists a stream that does not flow before the connection that exists", () => {
    const one = side("one", { ...connection, ...consuming({ refusals: { two: "not-allowed" } }) });
    const kinds = explainDisconnect(one, side("two", producing())).map(({ kind }) => kind);
    expect(kinds).toEqual(["refused-by-predicate", "connected"]);
    const other = explainDisconnect(one, side("two", producing()), { stream: "s2" }).map(
      ({ kind }) => kind,
    );
    expect(other).toEqual(["connected"]);
  });

  it("blames different clocks, not the predicate, where connected nodes refuse each other", () => {
    const connections = { two: { ...connection.connections.two, clockAheadMs: -60_000 } };
    const one = side("one", { connections, ...consuming({ refusals: { two: "not-allowed" } }) });
    const [first] = explainDisconnect(one, side("two", producing()));
    expect(first).toMatchObject({ kind: "clock", text: expect.stringMatching(/differ by 60 s/) });
  });

  it("ignores a failed dial that was followed by a successful one", () => {
    const { dials } = failed("two", "unreachable", tried);
    const since = {
      dials: { two: [...Object.values(dials).flat(), { at: 9, tookMs: 1, ok: true }] },
    };
    expect(explainDisconnect(side("one", since), side("two"))[0]?.kind).toBe("connection-lost");
  });

  it.each(["constructor", "__proto__"])("ignores the unknown reason %s", (reason) => {
    const one = side("one", {
      ...failed("two", reason),
      ...consuming({ refusals: { two: reason } }),
    });
    const causes = explainDisconnect(one, side("two", refusal(reason)));
    expect(causes.map(({ kind }) => kind)).toEqual(["unreachable"]);
  });

  it("always contains a cause, certain ones first, whatever is known", () => {
    const known = fc.constantFrom(...cases.flatMap(([, , one, two]) => [one, two]));
    fc.assert(
      fc.property(known, known, known, (a, b, c) => {
        const causes = explainDisconnect(side("one", { ...a, ...b }), side("two", c));
        expect(causes.length).toBeGreaterThan(0);
        const ranks = causes.filter(({ kind }) => kind !== "connected");
        const certain = ranks.map(({ certainty }) => certainty).join(" ");
        expect(certain).not.toMatch(/likely.*certain/);
      }),
    );
  });
});

it("takes no expired catalog entry for a wrong clock", () => {
  const kindsWith = (refused: Record<string, number>): string[] => {
    const catalog = { size: 0, peers: {}, refused } as unknown as NodeReport["catalog"];
    return explainDisconnect({ peer: "one", catalog }, { peer: "two" }).map(({ kind }) => kind);
  };
  expect(kindsWith({ expired: 3 })).not.toContain("clock");
  expect(kindsWith({ future: 3 })).toContain("clock");
});
