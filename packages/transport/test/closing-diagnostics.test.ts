import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import * as v from "valibot";
import { expect, test } from "vitest";
import {
  composeNode,
  defineProblem,
  defineSection,
  diagnostics,
  type ServiceFactories,
  type ServiceFactory,
} from "../src/index.ts";
import { ProblemsSection } from "../src/internal.ts";
import { createMemoryNetwork } from "../src/memory/index.ts";

const Slow = defineSection("slow", { version: 1, value: v.string() });
const Quick = defineSection("quick", { version: 1, value: v.string() });
const Stuck = defineProblem("quick.stuck", {
  severity: "warning",
  title: () => "the quick service is stuck",
  remedy: "wait",
});

const slow: ServiceFactory<object> = {
  dependencies: [],
  create({ diagnostics, clock }) {
    diagnostics.addSection(Slow, () => "handing over");
    return { close: () => new Promise<void>((resolve) => void clock.after(5_000, resolve)) };
  },
};

const quick: ServiceFactory<object> = {
  dependencies: [],
  create({ diagnostics }) {
    diagnostics.addSection(Quick, () => "running");
    diagnostics.problems().set(Stuck, {}, "it is stuck");
    return { close: async () => {} };
  },
};

test.each<[string, ServiceFactories]>([
  ["last", { slow, quick, diagnostics: diagnostics() }],
  ["first", { diagnostics: diagnostics(), slow, quick }],
])(
  "a closing node whose diagnostics come %s shows the services that are still open",
  (_, services) => {
    const world = new World({ seed: 1 });
    const memory = createMemoryNetwork({ clock: world.clock(), random: world.random("network") });
    const optionsOf = (name: string) => ({
      network: "closing",
      transport: memory.transport(),
      tuning: { system: { clock: world.clock(), random: world.random(name), ed25519 } },
    });
    const story = async (): Promise<void> => {
      const node = await composeNode({ ...optionsOf("node"), services });
      await using tool = await composeNode({
        ...optionsOf("tool"),
        services: { diagnostics: diagnostics() },
      });
      await tool.connect(node.addresses[0] ?? "");
      const early = await tool.diagnostics.inspect(node.peer);
      expect((await early.read(ProblemsSection)).listed).toHaveLength(1);

      const closed = node.close();
      await world.sleep(1_000);
      const late = await tool.diagnostics.inspect(node.peer);
      for (const client of [early, late]) {
        expect(await client.read(Slow)).toBe("handing over");
        expect((await client.read(ProblemsSection)).listed).toEqual([]);
        await expect(client.read(Quick)).rejects.toMatchObject({ code: "UNSUPPORTED" });
        expect(client.sections.has(Quick.name)).toBe(false);
      }
      await closed;
      await world.sleep(100);
      expect([early.closed, late.closed]).toEqual([true, true]);
    };
    return world.settle(story());
  },
);
