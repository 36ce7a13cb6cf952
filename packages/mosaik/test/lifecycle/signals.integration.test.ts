import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";

/** A data node and its client in one process, which also has a timer that would keep it alive for ever. */
const program = `
  import { createServer } from "node:http";
  import { setTimeout as pause } from "node:timers/promises";
  import { createNode, defineMap, defineQueue } from "mosaik";
  import { drainOnClose } from "mosaik/operations";
  import { z } from "zod";
  setInterval(() => {}, 1_000);
  const beforeExit = async () => {
    await pause(20);
    if (process.env.MODE === "failing") throw new Error("cannot flush");
    console.log("flushed");
  };
  const data = await createNode({ network: "signals", listen: ["127.0.0.1:0"], data: "memory", closeOnSignals: true });
  const node = await createNode({ network: "signals", listen: [], seeds: [data.invite()], closeOnSignals: { beforeExit } });
  const results = await node.open(defineMap("results", { schema: z.number() }));
  const jobs = await node.open(defineQueue("jobs", { schema: z.null() }));
  // The process sends the echo itself, because the test might not get a processor within half a second.
  for (const signal of process.env.MODE === "echo" ? ["SIGTERM", "SIGINT"] : []) {
    process.once(signal, () => process.kill(process.pid, signal));
  }
  const answered = Promise.withResolvers();
  const server = createServer(async (_, response) => {
    console.log("ready");
    await new Promise((resolve) => node.closing.addEventListener("abort", resolve));
    console.log("closing");
    if (process.env.MODE === "repeated") await pause(600).then(() => process.kill(process.pid, "SIGTERM"));
    await pause(process.env.MODE === "hanging" ? 60_000 : 200);
    await results.set("request", 1);
    response.end("stored");
    console.log("answered");
    answered.resolve();
  });
  drainOnClose(node, server);
  jobs.work(async () => {
    server.listen(0, "127.0.0.1", () => console.log(server.address().port));
    await answered.promise;
    await pause(200);
    await results.set("job", 1);
    console.log("job done");
  });
  if (process.env.MODE === "failing hook") node.beforeClose(() => Promise.reject(new Error("no pool")));
  const unserved = await node.open(defineQueue("unserved", { schema: z.null() }));
  const waiting = unserved.waitFor(await unserved.add(null));
  await jobs.add(null);
  await waiting; // the shutdown rejects this
`;

/** Starts the program, with a job and a request under way. */
async function start(mode: string) {
  const args = ["--conditions=mosaik-source", "--input-type=module", "--eval", program];
  const env = { ...process.env, MODE: mode, DEBUG: "" };
  const child = spawn(process.execPath, args, { cwd: import.meta.dirname, env });
  onTestFinished(() => void child.kill("SIGKILL"));
  const output = { stdout: "", stderr: "" };
  child.stdout.on("data", (chunk) => (output.stdout += chunk));
  child.stderr.on("data", (chunk) => (output.stderr += chunk));
  const printed = (pattern: RegExp) => vi.waitUntil(() => pattern.exec(output.stdout)?.[0], 30_000);
  const answer = fetch(`http://127.0.0.1:${await printed(/^\d+/)}`).then(
    (response) => response.text(),
    () => "cut off",
  );
  await printed(/ready/);
  return { child, output, printed, answer, exit: once(child, "close") };
}

test.each([
  ["SIGTERM", 0],
  ["SIGINT", 130],
] as const)(
  "%s and its echo finish the request, then the job, then beforeExit, and end the process with %i",
  async (signal, code) => {
    const { child, output, answer, exit } = await start("echo");
    child.kill(signal);
    expect(await answer).toBe("stored");
    expect(await exit).toEqual([code, null]);
    expect(output).toEqual({
      stdout: expect.stringMatching(/closing\nanswered\njob done\nflushed\n$/),
      stderr: "",
    });
  },
  60_000,
);

test("a repeated SIGTERM cuts nothing off", async () => {
  const { child, output, answer, exit } = await start("repeated");
  child.kill("SIGTERM");
  expect([await exit, await answer]).toEqual([[0, null], "stored"]);
  expect(output.stdout).toMatch(/job done\nflushed\n$/);
}, 60_000);

test("a second Ctrl-C ends the process at once", async () => {
  const { child, printed, answer, exit } = await start("hanging");
  child.kill("SIGINT");
  await printed(/closing/);
  // The process takes the signals of the first half second for echoes, so repeat until one counts.
  const repeating = setInterval(() => child.kill("SIGINT"), 100);
  onTestFinished(() => clearInterval(repeating));
  expect([await exit, await answer]).toEqual([[130, null], "cut off"]);
}, 60_000);

test("a failure of beforeExit is logged, and gives the exit code 1", async () => {
  const { child, output, exit } = await start("failing");
  child.kill("SIGTERM");
  expect(await exit).toEqual([1, null]);
  expect(output.stderr).toMatch(/beforeExit of closeOnSignals failed.*cannot flush/);
}, 60_000);

test("a failure of a function of beforeClose gives the exit code 1, after the whole shutdown", async () => {
  const { child, output, exit } = await start("failing hook");
  child.kill("SIGTERM");
  expect(await exit).toEqual([1, null]);
  expect(output.stdout).toMatch(/job done\nflushed\n$/);
}, 60_000);

test.each([
  ["queued", "is lost", 1],
  ["handled", "goes back to its sender", 0],
])(
  "an item that was sent until %s and %s at the deadline gives the exit code %i",
  async (until, _, code) => {
    const source = `
    import { createNode, defineStream } from "mosaik";
    const node = await createNode({ network: "signals", listen: ["127.0.0.1:0"], mdns: false, closeOnSignals: { timeoutMs: 200 } });
    const producer = node.streams.produce(defineStream("entries"), { requiredGroups: ["ledger"] });
    await producer.when.online();
    producer.send(1, { until: "${until}", signal: new AbortController().signal }).catch(() => {});
    process.kill(process.pid, "SIGTERM");
  `;
    const args = ["--conditions=mosaik-source", "--input-type=module", "--eval", source];
    const child = spawn(process.execPath, args, { cwd: import.meta.dirname });
    onTestFinished(() => void child.kill("SIGKILL"));
    const [log, exit] = await Promise.all([text(child.stderr), once(child, "close")]);
    expect([exit, log.includes("data loss")]).toEqual([[code, null], code === 1]);
  },
  60_000,
);

test("a slow shutdown with the default deadline warns of docker stop, and goes on", async () => {
  const { child, output } = await start("hanging");
  child.kill("SIGTERM");
  await expect.poll(() => output.stderr).toContain("docker stop kills a process after 10 seconds");
  expect(child.exitCode).toBe(null);
}, 60_000);

/** Runs a program under `node --watch`. */
function watch(source: string) {
  const folder = mkdtempSync(join(import.meta.dirname, "watched-"));
  const file = join(folder, "main.mjs");
  writeFileSync(file, source);
  const args = ["--conditions=mosaik-source", `--watch-path=${file}`, file];
  const child = spawn(process.execPath, args, { cwd: folder, env: { ...process.env, DEBUG: "" } });
  const ended = once(child, "close");
  onTestFinished(async () => {
    child.kill();
    await ended;
    rmSync(folder, { recursive: true });
  });
  const output = { stdout: "", stderr: "" };
  child.stdout.on("data", (chunk) => (output.stdout += chunk));
  child.stderr.on("data", (chunk) => (output.stderr += chunk));
  return { output, save: () => appendFileSync(file, "\n") };
}

test("node --watch restarts a data node with its folder, and the new process need not wait for a lease", async () => {
  const { output, save } = watch(`import { createNode } from "mosaik";
    // Keep the full deadline, because a busy machine may need more than a second to close the folder.
    delete process.env.WATCH_REPORT_DEPENDENCIES;
    const node = await createNode({ network: "watched", listen: ["127.0.0.1:0"], dir: "data", closeOnSignals: true });
    node.lead("leader", ({ signal }) => {
      console.log("elected " + node.peer);
      return new Promise((resolve) => signal.addEventListener("abort", resolve));
    }, { leaseMs: 600_000 });`);
  const elections = () => output.stdout.match(/elected \w+/g) ?? [];
  await expect.poll(elections, { timeout: 60_000 }).toHaveLength(1);
  save();
  await expect.poll(elections, { timeout: 60_000 }).toHaveLength(2);
  expect([new Set(elections()).size, output.stderr]).toEqual([1, ""]);
});

test("node --watch waits neither for an open event stream nor for a job that does not end", async () => {
  const { output, save } = watch(`import { once } from "node:events";
    import { createServer, get } from "node:http";
    import { createNode, defineQueue } from "mosaik";
    import { drainOnClose } from "mosaik/operations";
    import { z } from "zod";
    const closeOnSignals = { timeoutMs: 600_000 };
    const node = await createNode({ network: "streaming", listen: ["127.0.0.1:0"], dir: "data", closeOnSignals });
    const server = createServer((_, response) => response.write("data: hello\\n\\n"));
    drainOnClose(node, server);
    await once(server.listen(0, "127.0.0.1"), "listening");
    await once(get({ host: "127.0.0.1", port: server.address().port }), "response");
    const jobs = await node.open(defineQueue("jobs", { schema: z.null() }));
    await jobs.add(null, { id: "endless" });
    jobs.work(() => {
      console.log("working");
      return new Promise(() => {});
    });`);
  const runs = () => output.stdout.match(/working/g) ?? [];
  await expect.poll(runs, { timeout: 60_000 }).toHaveLength(1);
  save();
  await expect.poll(runs, { timeout: 60_000 }).toHaveLength(2);
  expect(output.stderr).toContain(
    "drop the connections of endless responses when node.closing aborts",
  );
});
