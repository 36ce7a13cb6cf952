import type { Discovery } from "@mosaik/discovery";
import { MosaikError, type PeerId, silentLogger, WatchSource } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { describe, expect, test } from "vitest";
import { CrashedHolders } from "../../src/server/data-node/crashed-holders.ts";
import { ann, bob, ScriptedKeyspace } from "./scripted-keyspace.ts";

type Dial = "refused" | "silent" | "no-address";

const own = "/ip4/10.0.0.7/tcp/4180";
const loopback = "/ip4/127.0.0.1/tcp/4000";
const proxy = "/ip4/10.0.0.1/tcp/50000";

function failure(outcome: Dial, address: string): MosaikError {
  return new MosaikError("UNAVAILABLE", "the dial has failed", {
    detail: outcome === "no-address" ? "no-address" : "unreachable",
    data: { attempts: [{ address: `${address}/p2p/ann`, outcome }] },
  });
}

/**
 * A leader that watches a worker with a lease of ten minutes, which announces `address` and connects `from` another.
 * `network.answers` says whether the living worker answers there, and `network.dial` how later dials end.
 */
function watchWorker(
  dial: Dial,
  { address = own, from = proxy, answers = true, isLearned = false } = {},
) {
  const space = new ScriptedKeyspace();
  const connections = new Map([[ann, { address: from }]]);
  const network = { dial, answers, probes: 0, connections, disconnect: (_reason: string) => {} };
  const catalog = new WatchSource({ peers: new Map() });
  const context = {
    peer: bob,
    clock: space.world.clock(),
    random: space.world.random("leader"),
    log: silentLogger,
    connections: { value: network.connections },
    onDisconnect: (lost: (peer: PeerId, reason: { name: string }) => void) => {
      network.disconnect = (name) => {
        network.connections.clear();
        lost(ann, { name });
      };
    },
    open: async () => {
      throw failure(network.dial, address);
    },
    probe: async () => {
      network.probes++;
      if (!network.answers) throw failure("refused", address);
    },
  } as unknown as ServiceContext; // it has the parts that the class uses
  const lease = space.grant({ isExclusive: false, leaseMs: 600_000 });
  const peers = catalog as unknown as Discovery["catalog"]; // likewise
  const leader = new CrashedHolders(
    context,
    peers,
    "default",
    space.timers,
    () => space.expire(),
    async () => {},
  );
  catalog.set({
    peers: new Map([[ann, { addresses: [address], learned: isLearned ? [address] : [] }]]),
  });
  leader.setLeading(true);
  const isHeldAfter = (ms: number) => space.world.run(ms).then(() => space.has(lease));
  return { space, network, leader, isHeldAfter };
}

describe("a worker without a connection to the leader", () => {
  test("counts as crashed after a second if its address refuses", async () => {
    const { network, isHeldAfter } = watchWorker("refused");
    network.disconnect("lost");
    expect([await isHeldAfter(999), await isHeldAfter(1)]).toEqual([true, false]);
  });

  test.each([
    ["lost", "silent"],
    ["lost", "no-address"],
    ["going-away", "no-address"],
    ["timeout", "refused"],
    ["timeout", "no-address"],
  ] as const)(
    "keeps its lease if the connection ends with %s and the dial with %s",
    async (reason, dial) => {
      const { network, isHeldAfter } = watchWorker(dial);
      network.disconnect(reason);
      expect(await isHeldAfter(10_000)).toBe(true);
    },
  );

  test.each([
    ["a private address of another network", { answers: false }],
    ["the loopback address of another machine", { address: loopback, answers: false }],
    [
      "loopback, behind a local proxy",
      { address: loopback, from: "/ip4/127.0.0.1/tcp/50000", answers: false },
    ],
    ["a learned address, at which it has answered", { from: own, isLearned: true }],
    ["the address of its relay", { address: `${own}/p2p/relay/p2p-circuit` }],
  ])("keeps its lease, also after a failover, if what refuses is %s", async (_, worker) => {
    const { space, leader, network, isHeldAfter } = watchWorker("refused", worker);
    await space.world.run(200);
    network.disconnect("lost");
    expect(await isHeldAfter(10_000)).toBe(true);
    leader.setLeading(false);
    leader.setLeading(true);
    expect(await isHeldAfter(10_000)).toBe(true);
  });

  test("counts as crashed before it has ever answered, if it had connected from the host that refuses", async () => {
    const from = "/ip4/10.0.0.7/tcp/50000";
    const { network, isHeldAfter } = watchWorker("refused", { from, answers: false });
    network.disconnect("lost");
    expect(await isHeldAfter(1_000)).toBe(false);
  });

  test("counts as crashed if its address has answered only a later probe, which was the last", async () => {
    const { space, network, isHeldAfter } = watchWorker("refused", { answers: false });
    network.answers = true;
    for (let renewals = 0; renewals < 10; renewals++) {
      await space.world.run(2_000);
      space.renew();
    }
    network.disconnect("lost");
    expect([await isHeldAfter(1_000), network.probes]).toEqual([false, 2]);
  });

  test("counts as crashed although its last renewal is applied after its connection has closed", async () => {
    const { space, network, isHeldAfter } = watchWorker("refused");
    network.disconnect("lost");
    space.renew();
    expect(await isHeldAfter(1_000)).toBe(false);
  });

  test.each(["renews", "reconnects"])("keeps its lease if it %s in time", async (sign) => {
    const { space, network, isHeldAfter } = watchWorker("refused");
    network.disconnect("lost");
    await space.world.run(900);
    if (sign === "renews") space.renew();
    else network.connections.set(ann, { address: proxy });
    expect(await isHeldAfter(10_000)).toBe(true);
  });

  test("gets its whole time to come back when a silent address begins to refuse", async () => {
    const { space, network, isHeldAfter } = watchWorker("silent");
    network.disconnect("timeout");
    await space.world.run(10_100);
    network.dial = "refused";
    expect([await isHeldAfter(1_000), await isHeldAfter(250)]).toEqual([true, false]);
  });

  test("is suspected by a follower only once that follower leads", async () => {
    const { leader, network, isHeldAfter } = watchWorker("refused");
    leader.setLeading(false);
    network.disconnect("lost");
    expect(await isHeldAfter(10_000)).toBe(true);
    leader.setLeading(true);
    expect(await isHeldAfter(1_000)).toBe(false);
  });
});
