import { expect, it } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../discovery/test/simulated-network.ts";
import {
  dataNode,
  discovery,
  functions,
  groups,
  keyspaceClient,
  streams,
} from "../src/advanced.ts";
import { createNode, defineFunction, defineMap } from "../src/index.ts";

const Double = defineFunction<number, number>("double");
const Notes = defineMap("notes", { schema: z.string() });

const services = (catalog: "full" | "partial") => ({
  discovery: discovery({ catalog }),
  streams: streams(),
  functions: functions(),
  groups: groups(),
  ...keyspaceClient(),
});

it("nodes with partial catalogs find the key space that exists, however slow their source is", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const start = () =>
      network.start({ ...services("partial"), dataNode: dataNode({ founders: 1 }) });
    const hub = await network.start(services("full"));
    const first = await start();
    await (await first.open(Notes)).set("first", "here");

    const second = await network.start(services("partial"));
    await network.until(() => second.discovery.joined.value);
    const cut = network.memory.partition([hub.peer], [second.peer]);
    await expect(second.open(Notes)).rejects.toMatchObject({ code: "UNAVAILABLE" });
    cut[Symbol.dispose]();
    await network.sleep(20_000);
    expect(await (await second.open(Notes)).get("first")).toBe("here");

    const spare = await start();
    await network.until(() => spare.dataNode.settled, 20_000);
    expect(await (await spare.open(Notes)).get("first")).toBe("here");
  });
});

it("the first call to all handlers waits for the source to name them, until its deadline", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const hub = await network.start(services("full"));
    const start = () => network.start(services("partial"));
    const [handler, caller, cutOff] = [await start(), await start(), await start()];
    handler.functions.serve(Double, (n) => 2 * n);
    await network.sleep(1_000);
    expect(await caller.functions.callAll(Double, 1)).toMatchObject([
      { peer: handler.peer, value: 2 },
    ]);
    network.memory.partitionOneWay([cutOff.peer], [hub.peer]);
    await expect(cutOff.functions.callAll(Double, 1, { timeoutMs: 500 })).rejects.toMatchObject({
      code: "UNAVAILABLE",
    });
  });
});

it("nodes with partial catalogs call each other over sockets, and know no others", async () => {
  const options = { network: "partial", listen: ["127.0.0.1:0"] };
  await using hub = await createNode(options);
  const start = () => createNode({ ...options, seeds: [hub.invite()], catalog: "partial" });
  await using handler = await start();
  await using caller = await start();
  await using _bystander = await start();
  await hub.discovery.when.discovered({ atLeast: 3 });
  handler.functions.serve(Double, (n) => 2 * n);
  expect(await caller.functions.call(Double, 21)).toBe(42);
  const known = [...caller.discovery.catalog.value.peers.keys()];
  expect(known.sort()).toEqual([hub.peer, handler.peer].sort());
});
