import { PassThrough } from "node:stream";
import { Deadline, toolTag } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { searchGroups } from "../src/commands/groups/query.ts";
import { findGroup } from "../src/commands/groups/views.ts";
import { processEnvironment } from "../src/environment.ts";
import { peerLabel } from "../src/output/peer-label.ts";
import { Plant, services } from "./plant/plant.ts";

test("a query finds its group within the timeout although the leader is frozen, and names that node", async () => {
  const plant = new Plant({ seed: 1 });
  await plant.run(async () => {
    await plant.begin();
    const node = await plant.start(services(), { tags: [toolTag] });
    await plant.until(() => node.discovery.catalog.value.peers.size > plant.machines.size, 10_000);
    const { signal } = new AbortController();
    const timeoutMs = 1_000;
    const session = {
      node,
      signal,
      clock: node.clock,
      get deadline() {
        return new Deadline(node.clock, timeoutMs, { reason: () => new Error("timed out") }).signal;
      },
    };
    const stderr = new PassThrough({ encoding: "utf8" });
    const environment = { ...processEnvironment(signal), stderr };
    const search = async () =>
      findGroup(await searchGroups(environment, { color: false }, session, "ledger"), "ledger");
    expect((await search()).reports.size).toBe(3);
    expect(stderr.read()).toBeNull();

    const leader = plant.voter("leader");
    plant.freeze(leader);
    using _thawing = { [Symbol.dispose]: () => plant.thaw(leader) };
    const frozenMs = plant.world.elapsedMs;
    expect((await search()).reports.size).toBe(2);
    expect(plant.world.elapsedMs - frozenMs).toBeLessThan(2 * timeoutMs);
    expect(stderr.read()).toContain(
      `warning: ${peerLabel(plant.get(leader).node.peer)} could not be inspected`,
    );
  });
});
