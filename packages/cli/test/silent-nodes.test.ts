import { PassThrough } from "node:stream";
import { Deadline, toolTag } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { readGroup } from "../src/commands/groups/views.ts";
import { processEnvironment } from "../src/environment.ts";
import { OutOfTime } from "../src/errors.ts";
import { peerLabel } from "../src/output/peer-label.ts";
import { Plant, services } from "./plant/plant.ts";

test("a command for one group waits two seconds at most for other nodes, and warns, but needs every member", async () => {
  const plant = new Plant({ seed: 1 });
  await plant.run(async () => {
    await plant.begin();
    const node = await plant.start(services(), { tags: [toolTag] });
    await plant.until(() => node.discovery.catalog.value.peers.size > plant.machines.size, 10_000);
    const { signal } = new AbortController();
    const timeoutMs = 3_000;
    const session = {
      node,
      signal,
      clock: node.clock,
      get deadline() {
        return new Deadline(node.clock, timeoutMs, { reason: () => new OutOfTime(timeoutMs) })
          .signal;
      },
    };
    const stderr = new PassThrough({ encoding: "utf8" });
    const environment = { ...processEnvironment(signal), stderr };
    const read = () => readGroup(environment, { color: false }, session, "ledger");
    const { reports } = await read();
    expect(stderr.read()).toBeNull();

    const others = [...plant.machines.keys()].filter(
      (name) => !reports.has(plant.get(name).node.peer),
    );
    using frozen = new DisposableStack();
    const freeze = (name: (typeof others)[number]): void => {
      plant.freeze(name);
      frozen.defer(() => plant.thaw(name));
    };
    others.forEach(freeze);
    const frozenMs = plant.world.elapsedMs;
    expect((await read()).reports.size).toBe(reports.size);
    expect(plant.world.elapsedMs - frozenMs).toBeLessThanOrEqual(2_000);
    expect(stderr.read()).toMatch(/^warning: .+ did not answer, and could hide another instance/s);

    const leader = plant.voter("leader");
    freeze(leader);
    await expect(read()).rejects.toThrow(
      `still waiting for the diagnostics of ${peerLabel(plant.get(leader).node.peer)} after 3 s`,
    );
  });
});
