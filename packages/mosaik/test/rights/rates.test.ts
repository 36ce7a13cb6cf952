import type { TicketLimits } from "@mosaik/transport";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import { Scene, type SceneNode } from "./scene.ts";

const Counts = defineMap("counts", { schema: z.number() });

/** Runs a test with a client that has one ticket for each of the limits. */
function withLimits(
  all: readonly TicketLimits[],
  run: (client: SceneNode, scene: Scene) => Promise<void>,
): Promise<void> {
  const scene = new Scene();
  return scene.play(async () => {
    await scene.start({ data: "memory", founders: 1 });
    await run(
      await scene.visit(all.map((limits) => ({ class: "join", grants: ["*"], limits }))),
      scene,
    );
  });
}

/** How many seconds a number of concurrent calls take. */
async function secondsOf(
  { clock }: Scene,
  length: number,
  call: () => Promise<unknown>,
): Promise<number> {
  const startMs = clock.monotonic();
  await Promise.all(Array.from({ length }, call));
  return Math.round((clock.monotonic() - startMs) / 1_000);
}

test(
  "requests above the rate wait in order, for longer than their timeout, and cost no lock",
  { tags: "slow" },
  () =>
    withLimits([{ requestsPerSecond: 1 }], async (client, scene) => {
      const counts = await client.open(Counts);
      const lock = await client.lock("door");
      await scene.world.sleep(1_000);
      let last = 0;
      const increment = async () => expect(await counts.increment("a")).toBe(++last);
      expect(await secondsOf(scene, 16, increment)).toBe(15);
      expect(await secondsOf(scene, 16, () => counts.get("a"))).toBe(15);
      expect(lock.signal.aborted).toBe(false);
    }),
);

test("the lowest rate applies until its ticket is revoked", { tags: "slow" }, () =>
  withLimits([{ requestsPerSecond: 10 }, {}, { requestsPerSecond: 20 }], async (client, scene) => {
    const counts = await client.open(Counts);
    expect(await secondsOf(scene, 60, () => counts.set("a", 1))).toBe(5);
    scene.revoke({ ticket: client.raw.tickets[0] ?? "" });
    await scene.world.sleep(100);
    expect(await secondsOf(scene, 60, () => counts.set("a", 1))).toBe(3);
  }),
);

test("a ticket with a malformed limit admits nobody", () =>
  expect(
    withLimits([{ requestsPerSecond: 0 }], async (client) => void (await client.open(Counts))),
  ).rejects.toThrow("does not admit this node"));
