import { discovery } from "@mosaik/discovery";
import { World } from "@mosaik/testing";
import { composeNode, diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/internal";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { expect, test } from "vitest";
import { FunctionsSection } from "../src/diagnostics.ts";
import { defineFunction, functions, itemsOf } from "../src/index.ts";

const Half = defineFunction<number, number>("half");
const Lines = defineFunction("lines", { output: itemsOf<string>() });

test("diagnostics show calls with their outcomes and open no links, and metrics count both", async () => {
  const world = new World({ seed: 1 });
  const memory = createMemoryNetwork({
    clock: world.clock(),
    random: world.random("network"),
    latencyMs: [1, 5],
  });
  const start = (number: number) =>
    composeNode({
      network: "test",
      seeds: number === 1 ? [] : ["/memory/1"],
      transport: memory.transport({ address: `/memory/${number}` }),
      services: { discovery: discovery(), functions: functions(), diagnostics: diagnostics() },
      tuning: { system: { clock: world.clock(), random: world.random(`node ${number}`) } },
    });
  const story = async (): Promise<void> => {
    const [server, caller] = [await start(1), await start(2)];
    server.functions.serve(Lines, async function* () {});
    server.functions.serve(Half, (number) => {
      if (number % 2 === 1) throw new Error("odd");
      return number / 2;
    });
    expect(await caller.functions.call(Half, 4)).toBe(2);
    await expect(caller.functions.call(Half, 3)).rejects.toThrow("see the log of node");

    const own = await caller.diagnostics.inspect(caller.peer);
    expect((await own.read(FunctionsSection)).called[Half.id]).toMatchObject({
      name: "half",
      pending: 0,
      outcomes: { ok: 1, HANDLER_FAILED: 1 },
      handlers: { [server.peer]: { pending: 0, state: "connected" } },
    });
    const { mosaik_function_call_errors_total: errors } = await own.read(MetricsSection);
    expect(errors?.numbers).toEqual({ HANDLER_FAILED: 1 });
    const inspection = await server.diagnostics.inspect(server.peer);
    const { served } = await inspection.read(FunctionsSection);
    expect(served[Half.id]).toMatchObject({ running: 0, calls: 2, failed: 1, streamed: [] });
    expect(served[Lines.id]?.streamed).toEqual(["output"]);
    const { mosaik_function_failed_total: failed } = await inspection.read(MetricsSection);
    expect(failed?.numbers).toEqual({ half: 1, lines: 0 });

    // An autoscaler sees the calls that wait for a handler, and those that a handler refuses.
    const Unserved = defineFunction("unserved", { output: itemsOf<string>() });
    for (let count = 0; count < 3; count++) caller.functions.call(Unserved).catch(() => {});
    const { mosaik_function_calls_pending: pending } = await own.read(MetricsSection);
    expect(pending?.numbers).toEqual({ half: 0, unserved: 3 });
    const Guarded = defineFunction<number, number>("guarded");
    server.functions.serve(Guarded, (number) => number, { allow: () => false });
    await expect(caller.functions.call(Guarded, 1)).rejects.toThrow("not-allowed");
    const { mosaik_function_refused_total: refused } = await inspection.read(MetricsSection);
    expect(refused?.numbers).toEqual({ half: 0, lines: 0, guarded: 1 });

    const peers = () => {
      throw new Error("a broken rule");
    };
    await expect(caller.functions.call(Half, 4, { peers })).rejects.toThrow("a broken rule");
    const { outcomes } = (await own.read(FunctionsSection)).called[Half.id] ?? {};
    expect(outcomes).toEqual({ ok: 1, HANDLER_FAILED: 1, UNKNOWN: 1 });

    // An idle function keeps its totals, and goes on from them.
    await world.sleep(75_000);
    const idle = await own.read(FunctionsSection);
    expect(idle.called[Half.id]).toBeUndefined();
    expect(idle.calledEarlier[Half.id]?.outcomes).toEqual(outcomes);
    await caller.functions.call(Half, 4);
    const resumed = await own.read(FunctionsSection);
    expect(resumed.called[Half.id]?.outcomes).toEqual({ ...outcomes, ok: 2 });
    expect(resumed.calledEarlier[Half.id]).toBeUndefined();

    // The wait keeps the function in use while its link becomes idle.
    caller.functions.when.available(Half, { atLeast: 2 }).catch(() => {});
    await world.sleep(125_000);
    for (let look = 0; look < 2; look++) {
      const { called } = await own.read(FunctionsSection);
      expect(called[Half.id]?.handlers[server.peer]?.state).toBe("idle");
      await world.sleep(1_000);
    }
    await caller.close();
    await server.close();
  };
  await world.settle(story(), { withinMs: 300_000 });
});
