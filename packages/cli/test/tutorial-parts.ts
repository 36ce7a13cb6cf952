/** The files that the template of a tutorial has for its definitions. */
export interface TutorialParts {
  /** The program, without its definitions. */
  readonly program: string;
  /** The definitions that programs and tests share; empty for a program without any. */
  readonly definitions: string;
  readonly test: string;
}

/** A test on virtual time, with the connected nodes `one` and `other`: its title, its imports from mosaik, its lines. */
type TestText = readonly [title: string, from: string, lines: string];

const jobs = `
  const [office, worker] = [await one.open(Reports), await other.open(Reports)];
  worker.work(async ({ month }) => \`the report for \${month}\`);
  const job = await office.add({ month: "May" });
  assert.equal(await office.waitFor(job), "the report for May");`;

const texts: Readonly<Record<string, TestText>> = {
  chat: [
    "a line reaches the other node in the same room",
    "",
    `
  const messages = await one.topics.subscribe(Chat, "room.lobby");
  await other.topics.publish(Chat, "room.kitchen", { from: "bob", text: "anybody here?" });
  await other.topics.publish(Chat, "room.lobby", { from: "ann", text: "hello" });
  for await (const { value } of messages) {
    assert.deepEqual(value, { from: "ann", text: "hello" });
    break;
  }`,
  ],
  documents: [
    "who joins later gets the document",
    "",
    `
  one.streams.produce(Edits, { initialState: () => [Uint8Array.of(1)] });
  for await (const edit of other.streams.consume(Edits, { start: "initial-state" })) {
    assert.deepEqual([...edit], [1]);
    break;
  }`,
  ],
  home: [
    "what one machine adds is on the other's list",
    "",
    `
  await (await one.open(ShoppingList)).add("milk");
  assert.equal(await (await other.open(ShoppingList)).has("milk"), true);`,
  ],
  "http-api": ["a worker on another node runs the job", "", jobs],
  "job-queue": ["a worker on another node runs the job", "", jobs],
  leaderboard: [
    "the best score is the first",
    "",
    `
  const scores = await other.open(Scores);
  for (const [player, score] of [["ann", 120], ["bob", 150]] as const)
    await scores.set(score, player, { at: new Date(0) });
  const best = [...(await scores.replica()).entries({ reverse: true })];
  assert.deepEqual(best.map(({ key }) => key), ["bob", "ann"]);`,
  ],
  "live-configuration": [
    "a setting reaches the other node",
    "",
    `
  await (await other.open(LogLevel)).set("debug");
  assert.equal(await (await one.open(LogLevel)).get(), "debug");`,
  ],
  "nightly-job": [
    "the job runs once a night, on one of the nodes",
    "",
    `
  const runs: string[] = [];
  for (const node of [one, other])
    void node.schedule("cleanup", "0 3 * * *", ({ at }) => runs.push(at.toISOString()));
  await cluster.advance(2 * 86_400_000);
  assert.deepEqual(runs, ["2026-01-01T03:00:00.000Z", "2026-01-02T03:00:00.000Z"]);`,
  ],
  "order-book": [
    "a buyer gets the best price",
    "createGroupKey",
    `
  const book = await one.groups.join({ key: createGroupKey(), machine: OrderBook });
  await book.when.online();
  await book.execute({ side: "sell", amount: 5, price: 101 });
  await book.execute({ side: "sell", amount: 5, price: 100 });
  const trades = await book.execute({ side: "buy", amount: 3, price: 105 });
  assert.deepEqual(trades, [{ amount: 3, price: 100 }]);`,
  ],
  "order-workflow": [
    "an order that nobody approves within three days is refunded",
    "",
    `
  const [shop, worker] = [await one.open(Orders), await other.open(Orders)];
  worker.work((item, run) => fulfil(item, run, worker));
  await shop.add("lamp", { id: "lamp" });
  await cluster.advance(threeDaysMs + 60_000);
  assert.equal((await shop.get("lamp"))?.state, "cancelled");
  const kinds = (await shop.steps("lamp")).map(({ kind }) => kind);
  assert.deepEqual(kinds, ["step", "step", "signal", "compensation"]);`,
  ],
  "page-calls": [
    "a node gets the price from the other one",
    "",
    `
  one.functions.serve(Quote, ({ sku }) => ({ cents: sku.length }));
  assert.deepEqual(await other.functions.call(Quote, { sku: "nail" }), { cents: 4 });`,
  ],
  presence: [
    "the entries of a node that closes are gone",
    "",
    `
  await other.presence.track(Online, "office.berlin", "ann", { status: "available" });
  const names = async () => (await one.presence.list(Online, "office.berlin")).map(({ key }) => key);
  assert.deepEqual(await names(), ["ann"]);
  await other.close();
  assert.deepEqual(await names(), []);`,
  ],
  "rate-limiter": [
    "two servers count the requests of a client together",
    "",
    `
  const [here, there] = [await one.open(Requests), await other.open(Requests)];
  assert.equal(await here.increment("ann", 1, { ttlMs: 60_000 }), 1);
  assert.equal(await there.increment("ann", 1, { ttlMs: 60_000 }), 2);
  await cluster.advance(60_000);
  assert.equal(await here.get("ann"), undefined);`,
  ],
  telemetry: [
    "a chart that starts later gets the earlier readings",
    "",
    `
  await (await one.open(Readings)).append({ celsius: 21.5, at: new Date(0) });
  for await (const { value } of (await other.open(Readings)).read({ start: "first" })) {
    assert.equal(value.celsius, 21.5);
    break;
  }`,
  ],
};

/** Splits a program, so that a test can import its definitions. They stand between its imports and its first action. */
export function partsOf(name: string, text: string): TutorialParts {
  const [title, from, lines] = texts[name] ?? [];
  if (title === undefined) throw new Error(`the template ${name} needs a test: add it to texts`);
  const imports =
    text.match(/^(\/\/ .*\n)?(import .*\n|import \{\n( {2}.*\n)+\} from .*\n)+/)?.[0] ?? "";
  const rest = text.slice(imports.length);
  const action = rest.search(/^(if \(|(?! ).*(process\.argv|= await )).*$/m);
  const defined = rest.slice(0, action).trim();
  const names = [...defined.matchAll(/^const (\w+)/gm)].flatMap(([, one]) => one ?? []);
  const exported = defined.replaceAll(/^(const|type) /gm, "export $1 ");
  const program = rest.slice(action);
  const fromDefinitions = (code: string): string => {
    const used = names.filter((one) => isUsed(one, code));
    return used.length === 0 ? "" : `import { ${used.join(", ")} } from "./definitions.ts";\n`;
  };
  const fromMosaik = from === "" ? "" : `import { ${from} } from "mosaik";\n`;
  return {
    program: `${importsFor(imports, program)}${fromDefinitions(program)}\n${program}`,
    definitions: defined === "" ? "" : `${importsFor(imports, exported, false)}\n${exported}\n`,
    test: `import assert from "node:assert/strict";
import { test } from "node:test";
${fromMosaik}import { createTestCluster } from "mosaik/testing";
${fromDefinitions(lines ?? "")}
// The cluster runs on virtual time and opens no sockets. It can also crash, pause and partition its nodes.
test("${title}", async (t) => {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const [one, other] = [await cluster.addNode(), await cluster.addNode()];
${lines}
});
`,
  };
}

/** The imports of a program that a part of it needs. */
function importsFor(imports: string, code: string, withComment = true): string {
  const kept = [...imports.matchAll(/^import (.+?) from ("[^"]+");\n/gms)].flatMap(
    ([, what = "", from]) => {
      const names = what
        .replaceAll(/[{}\n]/g, "")
        .split(",")
        .map((one) => one.trim());
      const used = names.filter((one) => one !== "" && isUsed(one.replace(/^type /, ""), code));
      if (used.length === 0) return [];
      return [
        `import ${what.startsWith("{") ? `{ ${used.join(", ")} }` : used[0]} from ${from};\n`,
      ];
    },
  );
  const comment = withComment ? (/^\/\/ .*\n/.exec(imports)?.[0] ?? "") : "";
  return `${comment}${kept.join("")}`;
}

function isUsed(name: string, code: string): boolean {
  return new RegExp(`\\b${name}\\b`).test(code);
}
