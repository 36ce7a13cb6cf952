import type { Fact } from "../../src/model/fact.ts";

const big = 1024 * 1024;

/** Hostile texts for tags, names and keys. */
export const hostileTexts: readonly string[] = [
  "<script>globalThis.pwned = 1</script>",
  "<img src=x onerror='globalThis.pwned=1'>",
  '"><svg onload=globalThis.pwned=1>',
  "javascript:globalThis.pwned=1",
  "{{constructor.constructor('globalThis.pwned=1')()}}",
  "</title></style></textarea><iframe srcdoc='<script>parent.pwned=1</script>'>",
  "\u202Egnp.exe\u202C\u2066\u2067\u2068\u2069",
  "\u0000\u0007\u001B[31m\u001B]0;title\u0007\u009B",
  `z${"\u0300\u0301\u0302".repeat(200)}`,
  "\u200B\u200C\uFEFF\u2028\u2029",
  "__proto__",
  "constructor",
  "\uD800",
  "𒐫".repeat(300),
  "w".repeat(big),
  "line\nbreak\r\n\ttab",
];

/** Facts in which peers say such texts wherever a text of theirs is shown. */
export function hostileFacts(texts: readonly string[]): Fact[] {
  const facts: Fact[] = [{ at: 1_000, kind: "began", network: texts[0] ?? "", me: "0".repeat(64) }];
  for (const [number, text] of texts.entries()) facts.push(...factsOf(number, text, texts.length));
  return facts;
}

function factsOf(number: number, text: string, count: number): Fact[] {
  const at = 2_000 + number;
  const peer = idOf(number);
  const other = idOf((number + 1) % count);
  const short = text.slice(0, 500); // what sections let through
  const section = (name: string, to: unknown): Fact => {
    return { at, kind: "section", peer, name, delta: { to } } as Fact; // a section's value is plain
  };
  const identity = {
    name: short,
    stream: idOf(number),
    codec: short,
    version: 1,
    sensitive: false,
    online: true,
  };
  const called = { name: short, function: idOf(number), version: 1, codec: short };
  const figures = { items: 1, bytes: 1, dropped: 0, filtered: 0, uptimeMs: 1 };
  const traffic = { links: 1, bytesSent: 1, bytesReceived: 1, backlogBytes: 0 };
  return [
    {
      at,
      kind: "entry",
      peer,
      entry: {
        tags: [text, `name=${text}`],
        addresses: [text],
        offers: { [short]: [short] },
        signedAt: 1,
      },
    },
    {
      at,
      kind: "access",
      peer,
      access:
        number % 2 === 0
          ? { state: "failed", code: text, why: text }
          : { state: "open", sections: [text] },
    },
    section("node", {
      network: short,
      peer,
      tags: [short],
      seeds: [short],
      addresses: [short],
      services: [short],
      packages: { [short]: short },
      runtime: short,
      now: 1,
      startedAt: 0,
    }),
    section("connections", {
      [other]: {
        direction: "inbound",
        address: short,
        path: "direct",
        rttMs: 1,
        since: 1,
        protocols: { [short]: traffic },
      },
    }),
    section("dials", {
      [short]: [
        {
          at: 1,
          tookMs: 1,
          ok: false,
          code: short,
          reason: short,
          tried: [{ address: short, reason: short }],
        },
      ],
    }),
    section("refusals", [{ at: 1, peer: short, address: short, reason: short, text: short }]),
    section("streams", {
      produced: {
        [short]: {
          ...identity,
          incarnation: short,
          sequence: 1,
          lag: { policy: short, maxItems: 1, maxBytes: 1 },
          consumers: { 1: { peer: other, ...figures, waitingItems: 1, waitingBytes: 1 } },
          recentPerSecond: 1,
          lost: { total: 0, lastHour: 0 },
          losses: [],
          refusedSends: 1,
          refused: { [short]: { at: 1, reason: short } },
        },
      },
      consumed: {},
    }),
    section("functions", {
      served: {
        [short]: {
          ...called,
          running: 1,
          maxConcurrent: 1,
          streamed: [],
          subscription: false,
          calls: 1,
          failed: 1,
          recentPerSecond: 1,
          refused: 1,
          totalMs: 1,
        },
      },
      called: {
        [short]: {
          ...called,
          pending: 1,
          outcomes: { [short]: 1 },
          totalMs: 1,
          handlers: { [short]: { pending: 1, state: "circuit-open" } },
        },
      },
      calledEarlier: {},
    }),
    section("keyspace", [
      {
        space: "default",
        move: {
          id: 1,
          from: "default",
          to: "events",
          set: { collections: [short], locks: [short], elections: [], schedules: [] },
          startedAt: 1,
          phase: "frozen",
          frozenAt: 1,
        },
        group: short,
        role: "leader",
        problem: short,
        durable: false,
        origin: short,
        epoch: 1,
        version: 1,
        now: 1,
        clients: 1,
        watches: 1,
        collections: 1,
        entries: 1,
        bytes: 1,
        leases: 1,
      },
    ]),
    section("metrics", {
      [short]: {
        kind: "gauge",
        help: short,
        unit: short,
        label: short,
        numbers: { [short]: 1 },
        distributions: {},
      },
    }),
    {
      at,
      kind: "event",
      peer,
      sequence: 1,
      startedAt: 1,
      name: text,
      facts: { [short]: text, peer: text },
    },
    {
      at,
      kind: "event",
      peer,
      sequence: 2,
      startedAt: 1,
      name: "peer.departed",
      facts: { peer: text },
    },
  ];
}

/** The id of the peer, the stream and the function that have the text with this number. */
export function idOf(number: number): string {
  return number.toString(16).padStart(64, "0");
}
