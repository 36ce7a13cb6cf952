import { type PeerId, silentLogger, WatchSource } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { createEchoNode } from "../../test/net/echo.ts";
import { reachabilityLimits as limits } from "../config.ts";
import { createMemoryNetwork } from "../memory/index.ts";
import type { ConnectionInfo } from "../service.ts";
import type { Connection } from "../transport.ts";
import { Reachability, type ReachabilityInit } from "./reachability.ts";

const inside = ["/ip4/172.17.0.2/tcp/4180", "/ip6/fd00::2/tcp/4180"];
const published = "/ip4/192.0.2.1/tcp/4180";
const relayed = "/ip4/192.0.2.9/tcp/4180/p2p/relay/p2p-circuit";

interface Tester {
  /** Who has dialled, as the node sees it. */
  direction?: "inbound" | "outbound";
  /** The address of the tester's connection to the node. */
  via?: string;
  /** The address that the tester names, whatever it has dialled. */
  claims?: string;
  /** The address from which the test's connection arrives. */
  arrives?: string | false;
}

/** A node behind a published port. Links run over a memory network, and the dials of tests are played. */
async function container(overrides: Partial<ReachabilityInit> = {}) {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const memory = createMemoryNetwork({ clock, random: world.random("network") });
  const state = { isPublished: true, learned: [] as readonly string[], usesRelay: false };
  let count = 0;
  async function start(init: Partial<ReachabilityInit>) {
    const tuning = { system: { clock, random: world.random(`node ${count++}`), ed25519 } };
    const { context } = (
      await world.settle(createEchoNode({ transport: memory.transport(), tuning }))
    ).echo;
    const open = new WatchSource(new Map<PeerId, ConnectionInfo>());
    const watch = new Reachability({
      clock,
      log: silentLogger,
      connections: { ...context, connections: open },
      diagnostics: context.diagnostics,
      transport: { addresses: new WatchSource([]) },
      relays: {
        isAutomatic: true,
        offer: async () => true,
        onExhausted() {},
        use() {
          state.usesRelay = true;
        },
      },
      dialSimultaneously: async () => undefined,
      dial: () => Promise.reject(new Error("refused")),
      ...init,
    });
    return { context, open, watch };
  }
  const addresses = new WatchSource<readonly string[]>(inside);
  const node = await start({
    transport: { addresses, isLearnedAddress: (address) => !inside.includes(address) },
    addressControl: {
      listening: () => inside,
      setConfirmed(confirmed) {
        state.learned = confirmed;
        addresses.set([...confirmed, ...inside]);
      },
    },
    ...overrides,
  });

  /** Connects a tester in place of the previous tester. The returned function connects it anew. */
  async function meet(how: Tester = {}) {
    const { direction = "outbound", via = "/ip4/192.0.2.2/tcp/4180", arrives = via } = how;
    const tester = await start({
      async dial(target): Promise<Connection> {
        if (!state.isPublished || !target.addresses.includes(published)) throw new Error("refused");
        // Only these members are used. The connection arrives after the answer.
        const trial = { peer: tester.context.peer, address: arrives } as Connection;
        if (arrives) clock.after(200, () => node.watch.claimTrial(trial));
        return { address: how.claims ?? published, abort() {} } as Connection;
      },
    });
    node.context.setAddresses(tester.context.peer, tester.context.addresses.value);
    const connect = async () => {
      const info = { direction, address: via, since: new Date(clock.now()) } as ConnectionInfo; // as above
      tester.open.set(
        new Map([[node.context.peer, { ...info, address: "/ip4/192.0.2.1/tcp/50000" }]]),
      );
      node.open.set(new Map([[tester.context.peer, info]]));
      await world.run(limits.dialMs + 1_000);
    };
    await connect();
    return connect;
  }
  return { state, meet, node, rounds: (count: number) => world.run(count * limits.askAgainMs) };
}

it.each(["outbound", "inbound"] as const)(
  "a node learns its published port over an %s connection",
  async (direction) => {
    const { state, meet } = await container();
    await meet({ direction });
    expect(state).toMatchObject({ learned: [published], usesRelay: false });
  },
);

it.each<Tester>([
  { arrives: false },
  { arrives: relayed },
  { via: relayed, arrives: published },
  ...[
    "/ip4/192.0.2.1/tcp/25",
    "/ip4/127.0.0.1/tcp/4180",
    "/ip4/0.0.0.0/tcp/4180",
    "/ip4/169.254.169.254/tcp/4180",
    "/ip4/db.example/tcp/4180",
    "/ip6/0:0:0:0:0:0:0:1/tcp/4180",
    "/ip6/::ffff:7f00:1/tcp/4180",
    "/ip6/fe80::1/tcp/4180",
    "/dns4/db.example/tcp/4180",
    relayed,
  ].map((claims) => ({ claims })),
])("a node learns nothing from the tester %j", async (tester) => {
  const { state, meet } = await container();
  await meet(tester);
  expect(state.learned).toEqual([]);
});

it("a node with `announce` is tested only at its announced addresses", async () => {
  const { state, meet } = await container({ addressControl: undefined });
  await meet();
  expect(state.usesRelay).toBe(true);
});

it("each tester adds one address, and all testers together add four", async () => {
  const { state, meet } = await container();
  await meet();
  const liar = { claims: published };
  const connectAgain = await meet(liar);
  for (const number of [1, 2, 3]) {
    liar.claims = `/ip6/2001:db8::${number}/tcp/4180`;
    await connectAgain();
  }
  expect(state.learned).toEqual([published, liar.claims]);
  for (const number of [1, 2, 3]) await meet({ claims: `/ip4/203.0.113.${number}/tcp/4180` });
  expect(state.learned).toHaveLength(4);
});

it("a learned address outlives its tester, and a relay replaces it after three failures in a row", async () => {
  const { state, meet, node, rounds } = await container();
  await meet();
  node.open.set(new Map());
  await rounds(10);
  expect(state.learned).toEqual([published]);
  await meet();
  for (const isPublished of [false, false, true, false, false]) {
    state.isPublished = isPublished;
    await rounds(1);
    expect(state).toMatchObject({ learned: [published], usesRelay: false });
  }
  await rounds(1);
  expect(state).toMatchObject({ learned: [], usesRelay: true });
});

it("a node that has taken a relay still learns its port once that answers", async () => {
  const { state, meet, rounds } = await container();
  state.isPublished = false;
  await meet();
  expect(state).toMatchObject({ learned: [], usesRelay: true });
  state.isPublished = true;
  await rounds(1);
  expect(state.learned).toEqual([published]);
});

it("a seed does not count as unreachable if those who have dialled it cannot dial it back", async () => {
  const { state, meet, rounds } = await container();
  state.isPublished = false;
  await meet({ direction: "inbound" });
  expect(state).toMatchObject({ learned: [], usesRelay: false });
  state.isPublished = true;
  await rounds(1);
  expect(state.learned).toEqual([published]);
});
