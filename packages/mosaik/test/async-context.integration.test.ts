import { AsyncLocalStorage } from "node:async_hooks";
import { createLogger } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import {
  createGroupKey,
  createNode,
  defineCustomMachine,
  defineFunction,
  defineQueue,
  defineStream,
  defineView,
  type Node,
} from "../src/index.ts";

const tenant = new AsyncLocalStorage<string>();
const tenants = ["red", "green", "blue"];

// With real sockets and timers, since they are what carries a context from one request to another.
test("no callback runs in the context of a request, and each request keeps its own", async () => {
  const found = new Map<string, Set<string | undefined>>();
  /** Records the context of a callback, and then tries to pass one on to whatever runs next. */
  const note = (callback: string): true => {
    found.set(
      callback,
      (found.get(callback) ?? new Set<string | undefined>()).add(tenant.getStore()),
    );
    tenant.enterWith(`left by ${callback}`);
    return true;
  };
  const Local = defineFunction<string, boolean>("local", {
    allow: { call: () => note("rule about callers") },
  });
  const Remote = defineFunction<string, boolean>("remote", {
    allow: { serve: () => note("rule about handlers") },
  });
  const Mails = defineQueue("mails", { schema: z.string() });
  const Sales = defineStream<string>("sales");
  const Count = defineView("count", {
    from: Sales,
    acceptPartial: true,
    initial: () => 0,
    reduce: (count) => count + Number(note("reducer")),
  });
  const Tally = defineCustomMachine("tally", {
    commands: { count: z.string() },
    create: () => ({ snapshot: () => [], restore: () => {} }),
    apply: { count: () => note("apply") },
    query: { anything: () => note("query") },
  });

  // The first request creates the nodes and registers all callbacks, as lazy initialisation does.
  const { node, other, mails, tally, sales, count } = await tenant.run("first", async () => {
    const start = (data: "memory" | false): Promise<Node> =>
      createNode({
        network: "contexts",
        listen: ["127.0.0.1:0"],
        mdns: false,
        data,
        log: createLogger(() => note("logger")),
      });
    const node = await start("memory");
    const other = await start(false);
    await node.connect(other.invite());
    node.functions.serve(Local, () => note("local handler"), {
      allow: () => note("second rule about callers"),
    });
    other.functions.serve(Remote, () => note("remote handler"));
    node.discovery.catalog.subscribe(() => note("watch listener"));
    const mails = await node.open(Mails);
    mails.work(() => void note("job handler"), { concurrency: 3 });
    const tally = await node.groups.join(Tally, {
      key: createGroupKey(),
      founders: 1,
      storage: "memory",
    });
    await tally.when.online();
    const [sales, count] = [
      node.streams.produce(Sales),
      node.views.fold(Count, { producers: "all" }),
    ];
    const [elected, scheduled] = [Promise.withResolvers<true>(), Promise.withResolvers<true>()];
    void node.lead("leader", ({ signal }) => {
      elected.resolve(note("elected function"));
      return new Promise((resolve) => {
        signal.addEventListener("abort", () => resolve(note("abort listener")));
      });
    });
    void node.schedule("tick", "* * * * * *", () => scheduled.resolve(note("scheduled function")));
    await Promise.all([elected.promise, scheduled.promise]);
    expect(tenant.getStore()).toBe("first");
    return { node, other, mails, tally, sales, count };
  });

  const prefer = (): number => Number(note("preference"));
  const peers = (): boolean => note("second rule about handlers");
  const request = async (name: string): Promise<string | undefined> => {
    node.discovery.addTags(name);
    await node.functions.call(Local, name);
    await node.functions.call(Remote, name, { prefer, peers });
    await mails.waitFor(await mails.add(name));
    await tally.execute("count", name);
    await tally.query("anything");
    await sales.send(name);
    return tenant.getStore();
  };
  expect(await Promise.all(tenants.map((name) => tenant.run(name, request, name)))).toEqual(
    tenants,
  );
  await count.when.ready();
  await expect.poll(() => count.get()).toBe(tenants.length);
  await tenant.run("last", () => Promise.all([node.close(), other.close()]));

  const callbacks = [
    "abort listener",
    "apply",
    "elected function",
    "job handler",
    "local handler",
    "logger",
    "preference",
    "query",
    "reducer",
    "remote handler",
    "rule about callers",
    "rule about handlers",
    "scheduled function",
    "second rule about callers",
    "second rule about handlers",
    "watch listener",
  ];
  expect(found).toEqual(new Map(callbacks.map((callback) => [callback, new Set([undefined])])));
}, 30_000);
