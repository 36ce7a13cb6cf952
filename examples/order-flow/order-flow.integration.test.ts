import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { createNode } from "mosaik";
import { expect, onTestFailed, onTestFinished, test } from "vitest";
import { killExamples, startExample } from "../start-example.ts";
import type { Block } from "./chain.ts";
import { Blocks } from "./publish.ts";

type Program = ReturnType<typeof startExample>;

const builders = ["builder-1", "builder-2", "builder-3"];
const simulators = ["simulator-1", "simulator-2"];
const sources = ["source-1", "source-2"];

/** Runs `setup.ts` in an empty folder. The ports are chosen freely, so the test's own node is the seed. */
async function setUpCluster() {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-order-flow-"));
  const started: { name: string; program: Program }[] = [];
  onTestFailed(() => {
    for (const { name, program } of started) console.log(`${name}:\n${program.output()}`);
  });
  onTestFinished(async () => {
    killExamples();
    await Promise.all(started.map(({ program }) => program.ended));
    rmSync(folder, { recursive: true });
  });
  const run = (file: string, variables = {}) =>
    startExample(join(import.meta.dirname, file), [], variables, folder);
  const settingsOf = (name: string) =>
    parseEnv(readFileSync(join(folder, "cluster", `${name}.env`), "utf8"));

  await run("setup.ts").said(/wrote cluster\/explorer\.env/);
  const secret = String(settingsOf("explorer")["MOSAIK_SECRET"]);
  const node = await createNode({ network: "order-flow", secret, listen: ["127.0.0.1:0"] });
  onTestFinished(() => node.close());
  return {
    node,
    start(name: string): Program {
      const addresses = { MOSAIK_SEED: node.invite(), MOSAIK_LISTEN: "127.0.0.1:0" };
      const program = run("main.ts", { ...settingsOf(name), ...addresses });
      started.push({ name, program });
      return program;
    },
    programOf(name: string): Program {
      const latest = started.findLast((one) => one.name === name);
      if (latest === undefined) throw new Error(`${name} was never started`);
      return latest.program;
    },
  };
}

// On every change, `roles.test.ts` hands over between builders, and `../sequencer` kills leaders in virtual time.
test("every order is in exactly one block after a kill of the leading builder and a rolling deploy", {
  tags: "nightly",
  timeout: 300_000,
}, async () => {
  const { node, start, programOf } = await setUpCluster();
  const startReady = (name: string) => start(name).said(/^ready$/m);
  let sent = 0;
  const stop = async (name: string) => {
    const program = programOf(name);
    program.terminate();
    if (sources.includes(name)) sent += Number((await program.said(/have all (\d+) orders/))[1]);
    expect(await program.ended, name).toBe(0);
  };

  await Promise.all([...sources, ...simulators, ...builders].map(startReady));
  await Promise.all(simulators.map((name) => programOf(name).said(/priced [1-9]/)));
  const events = (await node.open(Blocks)).read();
  const blocks: Block[] = [];
  /** Reads up to a block that is appended after the call. */
  const untilNewBlock = async () => {
    for (const sinceMs = Date.now(); ; ) {
      const { value: event } = await events.next();
      blocks.push(event.value);
      if (event.at.getTime() > sinceMs) return;
    }
  };
  await untilNewBlock();

  const termOf = (name: string) =>
    Number(/.*in term (\d+)/s.exec(programOf(name).output())?.[1] ?? 0);
  const leader = builders.reduce((a, b) => (termOf(a) > termOf(b) ? a : b));
  programOf(leader).kill();
  await programOf(leader).ended;
  await untilNewBlock(); // this one may still be the dead leader's
  await untilNewBlock();
  await startReady(leader);

  const deploy = async (names: readonly string[]) => {
    for (const name of names) {
      await stop(name);
      await startReady(name);
    }
  };
  await Promise.all([builders, simulators, sources].map(deploy));
  await untilNewBlock();
  for (const name of sources) await stop(name);

  const explorer = start("explorer");
  const orders = () => blocks.flatMap((block) => block.orders);
  while (orders().length < sent) blocks.push((await events.next()).value.value);
  expect(orders()).toHaveLength(sent);
  expect(new Set(orders().map(({ account, nonce }) => `${account} ${nonce}`)).size).toBe(sent);
  for (const [height, block] of blocks.entries())
    expect(block).toMatchObject({ height, parent: blocks[height - 1]?.hash ?? "" });
  await explorer.said(new RegExp(`blocks: ${blocks.length}, orders: ${sent},`));
});
