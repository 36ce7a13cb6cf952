import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createServer, createServerModuleRunner } from "vite";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import * as mosaik from "../../src/index.ts";
import { Cluster } from "./cluster.ts";

const { sharedNode } = mosaik;

test("sharedNode starts one node for a network, and a new one after that has closed or failed", async () => {
  const cluster = new Cluster(1);
  const story = async (): Promise<void> => {
    await expect(sharedNode({ ...cluster.options(), seeds: ["nonsense"] })).rejects.toThrow();
    const [first, same] = await Promise.all([
      sharedNode(cluster.options()),
      sharedNode(cluster.options()),
    ]);
    expect([same === first, cluster.lines]).toEqual([true, []]);

    expect(await sharedNode({ ...cluster.options(), tags: ["api"] })).toBe(first);
    expect(cluster.lines).toMatchObject([{ facts: { changed: ["tags"] } }]);

    void first.close();
    const [second, again] = await Promise.all([
      sharedNode(cluster.options()),
      sharedNode(cluster.options()),
    ]);
    expect([second === first, again === second]).toEqual([false, true]);
    await second.close();
  };
  await cluster.world.settle(story());
});

test("on a shared node, a function of beforeClose replaces the one of the same name", async () => {
  const cluster = new Cluster(1);
  const ran: string[] = [];
  const story = async (): Promise<void> => {
    await using node = await sharedNode(cluster.options());
    for (const edition of [1, 2]) {
      node.beforeClose(() => ran.push(`named ${edition}`), { name: "flush" });
      node.beforeClose(() => ran.push(`unnamed ${edition}`));
    }
  };
  await cluster.world.settle(story());
  expect(ran).toEqual(["unnamed 1", "named 2", "unnamed 2"]);
});

test("on a shared node, a reload keeps the producer but cannot change its required groups", async () => {
  const cluster = new Cluster(1);
  const Orders = mosaik.defineStream("orders");
  const story = async (): Promise<void> => {
    await using node = await sharedNode(cluster.options());
    const produce = (...requiredGroups: string[]) =>
      node.streams.produce(Orders, { requiredGroups });
    expect(produce("billing", "shipping")).toBe(produce("shipping", "billing"));
    expect(() => produce("shipping")).toThrow("cannot change");
  };
  await cluster.world.settle(story());
});

test("on a shared node, items that were packed before a reload reach a consumer with the new schema", async () => {
  const cluster = new Cluster(1);
  const schema = z.object({ id: z.number() });
  const Before = mosaik.defineStream("orders", { schema });
  const After = mosaik.defineStream("orders", {
    schema: z.object({ note: z.string().optional(), ...schema.shape }),
  });
  const story = async (): Promise<void> => {
    await using node = await sharedNode(cluster.options());
    await node.streams.produce(Before, { recent: {} }).sendMany([{ id: 1 }, { id: 2 }]);
    await node.streams.produce(After, { recent: {} }).send({ id: 3, note: "new" });
    const late = node.streams.consume(After, { start: "first", filter: { id: { $gte: 2 } } });
    expect([
      await late.receive({ timeoutMs: 60_000 }),
      await late.receive({ timeoutMs: 60_000 }),
    ]).toEqual([{ id: 2 }, { id: 3, note: "new" }]);
  };
  await cluster.world.settle(story());
});

test("on a shared node, a reload brings its stateChanges, and a state keeps the items that are pending", async () => {
  const cluster = new Cluster(1);
  const schema = z.object({ id: z.number() });
  const Before = mosaik.defineStream("orders", { schema });
  const After = mosaik.defineStream("orders", {
    schema: z.object({ note: z.string().optional(), ...schema.shape }),
  });
  const story = async (): Promise<void> => {
    await using node = await sharedNode(cluster.options());
    const options = { requiredGroups: ["billing"], initialState: () => [{ id: 0 }] };
    const afterSend = { ...options, stateChanges: "after-send" } as const;
    const handled = { until: "handled", signal: new AbortController().signal } as const;
    await node.streams.produce(Before, options).when.online();
    const sending = node.streams.produce(Before, afterSend).send({ id: 1 }, handled);
    node.streams.produce(After, afterSend);
    const late = node.streams.consume(After, { start: "initial-state" });
    const { value } = await late.deliveries()[Symbol.asyncIterator]().next();
    expect(value).toMatchObject({ items: [{ id: 0 }, { id: 1 }] });
    node.streams.work(After, "billing", () => {});
    await sending;
  };
  await cluster.world.settle(story());
});

/** A module of an application that starts one of everything. Each handler notes the edition of its code. */
const application = (edition: number): string => `
  import { z } from "zod";
  const { defineFunction, defineQueue, defineStream, defineView, sharedNode, seen } = globalThis.host;
  const note = (what) => void seen.push(what + " ${edition}");
  export const node = await sharedNode({ network: "reloads", data: "memory", listen: [], log: globalThis.host.log });
  const Greet = defineFunction("greet", {});
  const Orders = defineStream("orders", { schema: z.literal(${edition}) });
  node.functions.serve(Greet, () => note("call"));
  const mails = await node.open(defineQueue("mails", { schema: z.string() }));
  mails.work(() => note("job"), { concurrency: 5 });
  const orders = node.streams.produce(Orders, { initialState: () => [${edition}] });
  node.views.fold(defineView("none", { from: defineStream("none", {}), acceptPartial: true, initial: () => 0, reduce: () => 0 }), { producers: "all" });
  const worker = node.streams.work(Orders, "shipping", () => note("item"));
  node.schedule("tick", "@yearly", () => {});
  const elected = Promise.withResolvers();
  node.lead("leader", ({ signal }) => new Promise((resolve) => {
    elected.resolve();
    signal.onabort = () => resolve(note("abdication"));
  }));
  export async function use() {
    const late = node.streams.consume(Orders, { start: "initial-state", merge: true });
    if ((await late.receive({ timeoutMs: 60_000 })) !== ${edition}) throw new Error("the state is from another edition");
    await late.close();
    await Promise.all([elected.promise, worker.when.subscribed()]);
    for (let count = 0; count < 4; count++) {
      await node.functions.call(Greet, null);
      await mails.waitFor(await mails.add("ann"));
      await orders.send(${edition});
    }
  }
`;

test("after Vite has reloaded a module, the node is the same and only the new code runs", async () => {
  const root = mkdtempSync(join(import.meta.dirname, "vite-"));
  const seen: string[] = [];
  const problems: unknown[] = [];
  const log = mosaik.createLogger((level, ...line) => level !== "debug" && problems.push(line));
  // Vite leaves installed packages to Node.js. The sources of this one are passed in, so that it need not compile them.
  vi.stubGlobal("host", { ...mosaik, seen, log });
  const file = join(root, "app.js");
  writeFileSync(file, application(1));
  const vite = await createServer({
    root,
    configFile: false,
    logLevel: "silent",
    optimizeDeps: { noDiscovery: true },
    server: { middlewareMode: true, ws: false, watch: null },
  });
  const runner = createServerModuleRunner(vite.environments.ssr, { hmr: { logger: false } });
  onTestFinished(async () => {
    await vite.close();
    vi.unstubAllGlobals();
    rmSync(root, { recursive: true });
  });
  type Application = { node: mosaik.Node; use(): Promise<void> };
  let loaded = await runner.import<Application>("/app.js");
  await using node = loaded.node;
  await loaded.use();

  for (const edition of [2, 3]) {
    await vi.waitUntil(() => seen.filter((what) => what.startsWith("item")).length === 4, 60_000);
    seen.length = 0;
    writeFileSync(file, application(edition));
    vite.watcher.emit("change", file);
    await vi.waitUntil(() => seen.includes(`abdication ${edition - 1}`), 60_000);
    loaded = await runner.import<Application>("/app.js");
    expect(loaded.node).toBe(node);
    await loaded.use();
    await vi.waitUntil(() => seen.length === 13, 60_000);
    const current = ["call", "item", "job"].map((what) => `${what} ${edition}`);
    expect(new Set(seen)).toEqual(new Set([`abdication ${edition - 1}`, ...current]));
  }
  expect(problems).toEqual([]);
});
