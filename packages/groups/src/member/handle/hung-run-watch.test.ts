import { WatchSource } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { HungRunWatch } from "./hung-run-watch.ts";

it("a member gives way after five seconds, then after five minutes, and then after each hour", async () => {
  const world = new World({ seed: 1 });
  const status = new WatchSource({ isLeader: false });
  using _watch = new HungRunWatch({
    clock: world.clock(),
    status,
    isPaused: new WatchSource(false),
    awaitsTransfer: () => false,
    giveWay: async () => status.set({ isLeader: false }),
  });
  for (const waitMs of [5_000, 300_000, 3_600_000, 3_600_000]) {
    await world.run(7_200_000); // the time as a follower does not count
    status.set({ isLeader: true });
    await world.run(waitMs - 1);
    expect(status.value.isLeader).toBe(true);
    await world.run(2);
    expect(status.value.isLeader).toBe(false);
  }
});
