import { MosaikError, type PeerId, silentLogger } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { describe, expect, test } from "vitest";
import { CrashedHolders } from "../../src/server/data-node/crashed-holders.ts";
import { ann, bob, ScriptedKeyspace } from "./scripted-keyspace.ts";

type Dial = "refused" | "silent" | "no-address";

/** A leader that watches a worker with a lease of ten minutes. Its dials end as `network.dial` says. */
function watchWorker(dial: Dial) {
  const space = new ScriptedKeyspace();
  const network = { dial, connections: new Set([ann]), disconnect: (_reason: string) => {} };
  const context = {
    peer: bob,
    clock: space.world.clock(),
    log: silentLogger,
    connections: { value: network.connections },
    onDisconnect: (lost: (peer: PeerId, reason: { name: string }) => void) => {
      network.disconnect = (name) => {
        network.connections.clear();
        lost(ann, { name });
      };
    },
    open: async () => {
      throw new MosaikError("UNAVAILABLE", "the dial has failed", {
        detail: network.dial === "no-address" ? "no-address" : "unreachable",
        data: { attempts: [{ outcome: network.dial }] },
      });
    },
  } as unknown as ServiceContext; // it has the parts that the class uses
  const lease = space.grant({ isExclusive: false, leaseMs: 600_000 });
  const leader = new CrashedHolders(context, "default", space.timers, () => space.expire());
  leader.setLeading(true);
  const isHeldAfter = (ms: number) => space.world.run(ms).then(() => space.has(lease));
  return { space, network, leader, isHeldAfter };
}

describe("a worker without a connection to the leader", () => {
  test.each([
    ["refused", 1_000],
    ["no-address", 2_000],
  ] as const)("counts as crashed if the dial ends with %s, after %i ms", async (dial, ms) => {
    const { network, isHeldAfter } = watchWorker(dial);
    network.disconnect("lost");
    expect([await isHeldAfter(ms - 1), await isHeldAfter(1)]).toEqual([true, false]);
  });

  test.each([
    ["lost", "silent"],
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

  test.each(["renews", "reconnects"])("keeps its lease if it %s in time", async (sign) => {
    const { space, network, isHeldAfter } = watchWorker("refused");
    network.disconnect("lost");
    await space.world.run(900);
    if (sign === "renews") space.renew();
    else network.connections.add(ann);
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
