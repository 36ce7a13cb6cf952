// What real processes do on signals if their nodes have default options.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { createGroupKey, createNode, defineMachine, defineStream, formatGroupKey } from "mosaik";
import { expect, onTestFinished, test, vi } from "vitest";

const timeout = 120_000;
const options = { network: "sigterm", listen: ["127.0.0.1:0"], mdns: false };

/** `slowly()` gives a node a shutdown that takes a moment, and prints when that has ended. */
const prelude = `
  import { setTimeout as pause } from "node:timers/promises";
  import { createNode, defineMachine, defineMap, defineStream, parseGroupKey } from "mosaik";
  const options = { ...${JSON.stringify(options)}, ...JSON.parse(process.env.OPTIONS ?? "{}") };
  const slowly = (node, name = "closed") =>
    node.beforeClose(() => pause(100).then(() => console.log(name)));
  const raise = (signal = "SIGTERM") => process.kill(process.pid, signal);
`;
const leftWarning = expect.stringMatching(/SIGTERM.* was left to another listener/);

function start(source: string, env: Record<string, string> = {}, wrapper: string[] = []) {
  const [command = "", ...args] = [
    ...wrapper,
    process.execPath,
    ...["--conditions=mosaik-source", "--input-type=module", "--eval", prelude + source],
  ];
  const child = spawn(command, args, {
    cwd: import.meta.dirname,
    env: { ...process.env, DEBUG: "", ...env },
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  return {
    child,
    printed: (text: string) => vi.waitFor(() => expect(output).toContain(text), timeout / 4),
    ended: once(child, "close").then(([code, signal]) => ({
      end: signal ?? code,
      lines: output.split("\n").filter(Boolean),
    })),
  };
}

test.for([
  {
    title: "closes all nodes of all copies of mosaik, also one that is created meanwhile",
    source: `
      (await import("node:module")).registerHooks({
        resolve: (name, context, next) =>
          next(context.parentURL?.endsWith("?copy") && name.startsWith("./") ? name + "?copy" : name, context),
      });
      const copy = await import("../../src/shutdown/sigterm.ts?copy");
      const second = await createNode({ ...options, closeOnSignals: false });
      copy.terminateOnSigterm({ termination: second["~termination"], isDataNode: false, log: console });
      slowly(second);
      const first = await createNode(options);
      first.beforeClose(async () => slowly(await createNode(options), "late"));
      raise();`,
    lines: ["closed", "late"],
    end: "SIGTERM",
  },
  {
    title: "lets the handlers of a client finish before those of its data node are stopped",
    source: `
      (await createNode({ ...options, data: "memory" })).beforeClose(() => console.log("data node"));
      slowly(await createNode(options), "client");
      raise();`,
    lines: ["client", "data node"],
    end: "SIGTERM",
  },
  {
    title: "ends at once with closeOnSignals: false",
    source: "slowly(await createNode({ ...options, closeOnSignals: false })); raise();",
    lines: [],
    end: "SIGTERM",
  },
  {
    title: "ends a program that is stuck under node --watch",
    source: `
      process.env.WATCH_REPORT_DEPENDENCIES = "1";
      slowly(await createNode(options));
      raise();
      for (;;);`,
    lines: [],
    end: "SIGTERM",
  },
  {
    title: "is not what Ctrl-C does",
    source: `
      slowly(await createNode(options));
      raise("SIGINT");
      for (;;);`,
    lines: [],
    end: "SIGINT",
  },
  {
    title: "changes nothing when it is repeated",
    source: `
      (await createNode(options)).beforeClose(async () => {
        await pause(600);
        raise();
        await pause(100);
        console.log("closed");
      });
      raise();`,
    lines: ["closed"],
    end: "SIGTERM",
  },
  {
    title:
      "is what SIGINT means below npm under pm2, where a second one ends at once unless it is an echo",
    source: `
      process.env.pm_id = "0";
      (await createNode(options)).beforeClose(async () => {
        raise("SIGINT");
        await pause(600);
        console.log("survived the echo");
        raise("SIGINT");
        await pause(60_000);
      });
      raise("SIGINT");`,
    lines: ["survived the echo"],
    end: "SIGINT",
  },
  {
    title: "is left to a listener that the program adds later, and that raises it again",
    source: `
      slowly(await createNode(options));
      process.prependOnceListener("SIGTERM", async () => {
        await pause(500);
        console.log("cleaned up");
        raise();
      });
      raise();`,
    lines: ["cleaned up"],
    end: "SIGTERM",
  },
  {
    title: "is left to a listener that acts only if it is alone",
    source: `
      process.on("SIGTERM", () => process.listenerCount("SIGTERM") === 1 && process.exit(7));
      slowly(await createNode(options));
      raise();`,
    lines: [leftWarning],
    end: 7,
  },
  {
    title: "is left without a warning to a listener that closes the node",
    source: `
      const node = await createNode(options);
      process.once("SIGTERM", () => node.close().then(() => process.exit(7)));
      slowly(node);
      raise();
      await pause(60_000);`,
    lines: ["closed"],
    end: 7,
  },
  {
    title: "closes the node before the hooks of signal-exit 3 and 4 run",
    source: `
      (await import("signal-exit-3")).default(() => console.log("hook 3"));
      slowly(await createNode(options));
      (await import("signal-exit")).onExit(() => console.log("hook 4"));
      raise();`,
    lines: ["closed", "hook 4", "hook 3"],
    end: "SIGTERM",
  },
  {
    title: "is left to a listener of process.once beside signal-exit, as execa uses it",
    source: `
      const node = await createNode(options);
      process.once("SIGTERM", () => node.close().then(() => process.exit(7)));
      (await import("signal-exit")).onExit(() => console.log("hook"));
      slowly(node);
      raise();
      await pause(60_000);`,
    lines: ["closed", "hook"],
    end: 7,
  },
  {
    title: "waits for a hook of signal-exit that returns true, and raises it again later",
    source: `
      const node = await createNode(options);
      const flush = () => node.close().then(() => pause(100)).then(() => console.log("flushed"));
      (await import("signal-exit")).onExit(() => (flush().then(() => raise()), true));
      slowly(node);
      raise();
      await pause(60_000);`,
    lines: ["closed", "flushed"],
    end: "SIGTERM",
  },
  {
    title: "stops a worker whose browser is closed by a listener that never ends the process",
    source: `
      const { z } = await import("zod");
      const { defineQueue } = await import("mosaik");
      const node = await createNode({ ...options, data: "memory" });
      const prints = await node.open(defineQueue("prints", { schema: z.number() }));
      await prints.addMany([1, 2, 3, 4, 5].map((value) => ({ value, retry: { attempts: 1 } })));
      const browser = new Promise((_, reject) => process.on("SIGTERM", () => reject(new Error("closed"))));
      const worker = prints.work((n) => (n === 1 && raise(), browser));
      for await (const { problems } of node.status.changes()) if (problems.length > 0) break;
      await worker.close();
      console.log("failed: " + (await prints.counts()).failed);
      await node.close();
      process.exit(7);`,
    lines: [expect.stringMatching(/has stopped.*SIGTERM.*closeOnSignals/), "failed: 0"],
    end: 7,
  },
  {
    title: "is what SIGINT means on Fly",
    source: 'process.env.FLY_MACHINE_ID = "1"; slowly(await createNode(options)); raise("SIGINT");',
    lines: ["closed"],
    end: "SIGINT",
  },
  {
    title: "closes a default node beside one with closeOnSignals, which decides the exit code",
    source: `
      const node = await createNode(options);
      slowly(node);
      await createNode({ ...options, closeOnSignals: true });
      raise();
      for await (const _ of node.status.changes());
      console.log("the loop has ended");`,
    lines: ["closed"],
    end: 0,
  },
  {
    title: "keeps a default node publishing for the hooks of a node with closeOnSignals",
    source: `
      const { defineTopic, rawCodec } = await import("mosaik");
      const News = defineTopic("news", { codec: rawCodec });
      const plain = await createNode(options);
      const node = await createNode({ ...options, closeOnSignals: { timeoutMs: 10_000 } });
      node.beforeClose(async () => {
        await pause(100);
        await plain.topics.publish(News, "last", new Uint8Array(1));
        console.log("published");
      });
      raise();`,
    lines: ["published"],
    end: 0,
  },
])("SIGTERM $title", { timeout }, async ({ source, lines, end }) => {
  expect(await start(source).ended).toEqual({ lines, end });
});

test("a data node on disk stores the writes that were under way", { timeout }, async () => {
  const dir = mkdtempSync(join(tmpdir(), "mosaik-sigterm-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const source = `
    const { z } = await import("zod");
    const runs = await (await createNode(options)).open(defineMap("runs", { schema: z.number() }));
    const count = (await runs.get("count")) ?? 0;
    console.log(count);
    void runs.set("count", count + 1);
    raise();`;
  for (const count of ["0", "1"]) {
    const { ended } = start(source, { OPTIONS: JSON.stringify({ dir }) });
    expect(await ended).toEqual({ lines: [count], end: "SIGTERM" });
  }
});

const hasNamespaces = spawnSync("unshare", ["--pid", "--fork", "true"]).status === 0;

test.runIf(hasNamespaces)("process 1 of a container exits with 143", { timeout }, async () => {
  const unshare = ["unshare", "--pid", "--fork", "--kill-child"];
  const { ended } = start("slowly(await createNode(options)); raise();", {}, unshare);
  expect(await ended).toEqual({ lines: ["closed"], end: 143 });
});

test("a rolling deploy loses no item, and does not stop a group in memory", {
  timeout,
}, async () => {
  const Orders = defineStream<string>("orders");
  const Counter = defineMachine("counter", {
    initial: () => ({ count: 0 }),
    apply: { add: (state: { count: number }) => ++state.count },
    query: { count: ({ count }) => count },
  });
  const key = createGroupKey();
  await using node = await createNode(options);
  const billed = new Set<string>();
  // The worker is slower than the producers, so each has a backlog when it gets its signal.
  node.streams.work(Orders, "billing", (order) => pause(5).then(() => void billed.add(order)));
  const source = `
    const Counter = defineMachine("counter", {
      initial: () => ({ count: 0 }),
      apply: { add: (state) => ++state.count },
      query: { count: ({ count }) => count },
    });
    const node = await createNode(options);
    const group = await node.groups.join(Counter, { key: parseGroupKey(process.env.KEY), founders: 3, storage: "memory" });
    const orders = node.streams.produce(defineStream("orders"), { requiredGroups: ["billing"] });
    await group.when.settled();
    await orders.when.subscribed();
    let sent = 0;
    const send = async () => {
      const order = process.pid + "/" + sent++;
      await orders.send(order, { until: "queued" });
      console.log("sent " + order);
    };
    process.stdin.once("data", async () => {
      while (sent < 200) await send();
      raise();
    });
    console.log("ready");
    for (; ; await pause(200)) {
      console.log("counted " + (await group.execute("add")));
      await send();
    }`;
  const env = { KEY: formatGroupKey(key), OPTIONS: JSON.stringify({ seeds: node.addresses }) };
  const old = [start(source, env), start(source, env), start(source, env)];
  for (const { printed } of old) await printed("ready");
  const lines: string[] = [];
  for (const { child, ended } of old) {
    child.stdin.write("deploy\n");
    const outcome = await ended;
    expect(outcome.end).toBe("SIGTERM");
    lines.push(...outcome.lines);
    await start(source, env).printed("counted");
  }

  const told = (word: string) => lines.flatMap((line) => line.split(`${word} `).slice(1));
  // The endless loop may reach its next `send()` after the producer has stopped.
  expect(lines.filter((line) => !/^(ready|sent|counted)|stays pending/.test(line))).toEqual([]);
  expect(told("sent").length).toBeGreaterThanOrEqual(600);
  expect(told("sent").filter((order) => !billed.has(order))).toEqual([]);
  const counts = told("counted").map(Number);
  expect(new Set(counts).size).toBe(counts.length);
  const group = await node.groups.join(Counter, { key });
  expect(await group.execute("add")).toBeGreaterThan(Math.max(...counts));
  // A member that had crashed would still be listed.
  expect(group.status.value.members.filter(({ voting }) => voting)).toHaveLength(3);
});
