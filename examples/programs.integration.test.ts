import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, defineEventLog, defineStream } from "mosaik";
import { expect, type TestContext, test, vi } from "vitest";
import { z } from "zod";
import { bundleArguments, oldestNode } from "../tooling/scripts/processes/runtimes.ts";
import { checkQuickstart } from "./check-quickstart.ts";
import { startExample } from "./start-example.ts";

/** Returns a function that starts a program. Its processes share an empty folder, and end with the test. */
function starterOf(
  { onTestFinished }: TestContext,
  name: string,
  variables: Readonly<Record<string, string>> = {},
) {
  const folder = mkdtempSync(join(tmpdir(), `mosaik-${name}-`));
  const started: ReturnType<typeof startExample>[] = [];
  onTestFinished(async () => {
    for (const { kill } of started) kill();
    await Promise.all(started.map(({ ended }) => ended));
    rmSync(folder, { recursive: true });
  });
  return (...args: readonly string[]) => {
    const program = startExample(join(import.meta.dirname, `${name}.ts`), args, variables, folder);
    started.push(program);
    return program;
  };
}

test("quickstart: no reading is lost on the oldest Node.js when the converters are killed", (context) => {
  const file = join(import.meta.dirname, "quickstart.ts");
  return checkQuickstart(context, [oldestNode(), ...bundleArguments(), file], 45_393);
});

test("hello-stream: processes hear each other, and one that replaces a killed process", async (context) => {
  // It has a port of its own, because other tests run the same program.
  const start = starterOf(context, "hello-stream", { MOSAIK_MDNS: "45353" });
  const greeting = /process (\d+) says hello at \S+Z\n/;
  const [first, second] = [start(), start()];
  const [, secondPid] = await first.said(greeting);
  const [, firstPid] = await second.said(greeting);
  expect(firstPid).not.toBe(secondPid);

  first.kill();
  await start().said(new RegExp(`process ${secondPid} says`));
  await second.said(new RegExp(`process (?!${firstPid} |${secondPid} )\\d+ says`));
});

test("seats: bookings outlive the leader, which catches up when it is started again", async (context) => {
  const start = starterOf(context, "seats", { MOSAIK_MDNS: "45383" });
  const members = ["ann", "bob", "eve"].map((guest) => ({ guest, ...start(guest) }));
  const leaderOf = (candidates: typeof members) =>
    Promise.race(candidates.map((member) => member.said(/is the leader\n/).then(() => member)));
  const first = await leaderOf(members);
  for (const { type, said } of new Set([first, ...members])) {
    type("1A");
    await said(new RegExp(`1A belongs to ${first.guest}\n`));
  }

  first.kill();
  await first.ended;
  const second = await leaderOf(members.filter((member) => member !== first));
  second.type("1B\n1A");
  const bookings = new RegExp(`1B belongs to ${second.guest}\n1A belongs to ${first.guest}\n`);
  await second.said(bookings);

  const restarted = start(first.guest);
  restarted.type("1B\n1A");
  await restarted.said(bookings);
});

test("sales: a late view has the sales of a shop that has gone, also after the recorder's crash", async (context) => {
  const start = starterOf(context, "sales", { MOSAIK_MDNS: "45384" });
  const [shop, recorder, early] = [start("shop"), start("recorder"), start()];
  const [, seen] = await early.said(/Bonn: ((?:[3-9]|\d\d+)00) cents\n/);
  for (const { kill } of [shop, recorder]) kill();
  await Promise.all([shop.ended, recorder.ended]);

  start("recorder");
  const late = start();
  const [line, replayed] = await late.said(/Bonn: (\d+) cents\n/);
  expect(Number(replayed)).toBeGreaterThanOrEqual(Number(seen));
  await early.said(new RegExp(line));

  start("shop");
  await late.said(new RegExp(`Bonn: (?!${replayed} )`));
});

test("sales: a recorder that was killed fetches the sales that it has missed", async (context) => {
  // The programs inherit this port, on which the node of the test searches too.
  vi.stubEnv("MOSAIK_MDNS", "45385");
  context.onTestFinished(() => void vi.unstubAllEnvs());
  const start = starterOf(context, "sales");
  const [recorder, view] = [start("recorder"), start(), start("shop")];
  await view.said(/Bonn: [1-9]/);

  await using node = await createNode({ network: "sales" });
  const schema = z.object({ city: z.string(), cents: z.number() });
  const Sales = defineStream("sales", { schema });
  let sold = 0;
  void (async () => {
    for await (const _sale of node.streams.consume(Sales, { start: "first" })) sold++;
  })();

  recorder.kill();
  await recorder.ended;
  const missed = node.streams.consume(Sales);
  for (let count = 0; count < 3; count++) await missed.receive({ timeoutMs: 60_000 });

  // A recording without the missed sales would stay behind the shop for ever.
  start("recorder");
  const history = await node.open(defineEventLog("history", { schema }));
  let recorded = 0;
  for await (const _event of history.read({ start: "first" })) if (++recorded >= sold) break;
  expect(recorded).toBeGreaterThanOrEqual(4);
});

test("documents: notes that several people write are the same everywhere, also for latecomers", async (context) => {
  const start = starterOf(context, "documents");
  const ann = start();
  const [, invite = ""] = await ann.said(/node notes\.mts (.+)\n/);
  ann.type("milk");
  const bob = start(invite);
  await bob.said(/1 lines, the last one: milk/);
  bob.type("bread");
  await ann.said(/2 lines, the last one: bread/);
});

test("documents: a node that was away gets the line of a writer that has gone meanwhile", async (context) => {
  const start = starterOf(context, "documents");
  const bob = start();
  const [, invite = ""] = await bob.said(/node notes\.mts (.+)\n/);
  const eve = start(invite);
  bob.type("milk");
  await eve.said(/1 lines, the last one: milk/);

  eve.pause();
  const ann = start(invite);
  await ann.said(/1 lines, the last one: milk/);
  ann.type("bread");
  await bob.said(/2 lines, the last one: bread/);
  ann.kill();
  await ann.ended;
  eve.resume();

  bob.type("tea");
  await eve.said(/3 lines, the last one: tea/);
});

test("price-service: one process asks another for prices, and learns what it does not have", async (context) => {
  const start = starterOf(context, "price-service");
  const service = start();
  const [, invite = ""] = await service.said(/now run: node prices\.mts nail (.+)\n/);
  const answers = ["nail", "hammer"].map(async (sku) => {
    const client = start(sku, invite);
    expect(await client.ended, client.output()).toBe(0);
    return client.output();
  });
  expect(await Promise.all(answers)).toEqual(["a nail costs 3 cents\n", "there is no hammer\n"]);
});

test("nearby-service: the server of the own zone answers, and that of another one when it is gone", async (context) => {
  const start = starterOf(context, "nearby-service");
  const far = start();
  const [, invite = ""] = await far.said(/node rates\.mts ask b (.+)\n/);
  const near = start("serve", "b", invite);
  const asking = start("ask", "b", invite);
  await asking.said(/(1\.08 USD, says zone b\n){5}/);
  near.kill();
  const [text] = await asking.said(/(.+ zone b\n){5,}.+ zone a\n/);
  expect(text).toContain("1.08 USD, says zone a");
});
