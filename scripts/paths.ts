// `pnpm paths [--json | --list]`: how many files and functions of this repository each main operation
// passes through, on a network in memory. `--json` prints one line per operation; `--list` prints the
// names. Files and functions count if every run of the operation calls them, so that timers and pings
// that happen to run meanwhile do not.
import { Session } from "node:inspector/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { memoryStorage } from "../packages/mosaik/src/advanced.ts";
import {
  createGroupKey,
  createNode,
  defineMachine,
  defineMap,
  defineStream,
  lanTimings,
  type Schema,
} from "../packages/mosaik/src/index.ts";
import { systemClock, systemRandom } from "../packages/primitives/src/system/node.ts";
import { createMemoryNetwork } from "../packages/transport/src/memory/index.ts";

const runs = 24;
/** Time between two runs: no part of a heartbeat's, so that its code differs from run to run. */
const pauseMs = 37;

const { values: options } = parseArgs({
  options: { json: { type: "boolean" }, list: { type: "boolean" } },
});

/** The functions that ran, by file. */
type Calls = Map<string, Set<string>>;

const session = new Session();
session.connect();
await session.post("Profiler.enable");

/** Returns the functions that were called since the last call. */
async function takeCalls(): Promise<Calls> {
  const { result } = await session.post("Profiler.takePreciseCoverage");
  const calls: Calls = new Map();
  for (const { url, functions } of result) {
    const [, file] = /\/packages\/(.*\/src\/.*\.ts)$/.exec(url) ?? [];
    if (file === undefined) continue;
    const called = functions.filter(({ ranges }) => (ranges[0]?.count ?? 0) > 0);
    const names = called.map(
      ({ functionName, ranges }) => `${functionName}@${ranges[0]?.startOffset}`,
    );
    if (names.length > 0) calls.set(file, new Set(names));
  }
  return calls;
}

/** Runs an operation repeatedly and prints what all runs have in common. */
async function measure(path: string, title: string, run: () => Promise<unknown>): Promise<void> {
  for (let warmUp = 0; warmUp < 2; warmUp++) await run();
  let common: Calls | undefined;
  for (let count = 0; count < runs; count++) {
    await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
    await sleep(pauseMs); // runs the timers that came due while the profiler started
    await takeCalls();
    await run();
    const calls = await takeCalls();
    await session.post("Profiler.stopPreciseCoverage");
    common = common === undefined ? calls : intersect(common, calls);
  }
  report(path, title, common ?? new Map());
}

function intersect(left: Calls, right: Calls): Calls {
  const both: Calls = new Map();
  for (const [file, names] of left) {
    const shared = new Set([...names].filter((name) => right.get(file)?.has(name)));
    if (shared.size > 0) both.set(file, shared);
  }
  return both;
}

function report(path: string, title: string, calls: Calls): void {
  const files = calls.size;
  const functions = [...calls.values()].reduce((sum, { size }) => sum + size, 0);
  if (options.json) return console.log(JSON.stringify({ path, files, functions }));
  console.log(`${path.padEnd(10)} ${files} files, ${functions} functions  (${title})`);
  if (!options.list) return;
  for (const [file, names] of [...calls].sort(([left], [right]) => (left < right ? -1 : 1))) {
    const shown = [...names].map((name) => name.replace(/@\d+$/, "") || "(anonymous)");
    console.log(`  ${file}: ${shown.join(", ")}`);
  }
}

/** A schema that accepts everything: validation by a library is not part of this repository. */
function anything<Value>(): Schema<Value> {
  const validate = (value: unknown) => ({ value: value as Value }); // every value is accepted
  return { "~standard": { version: 1, vendor: "mosaik", validate } };
}

const keepAlive = setInterval(() => {}, 1_000); // a network in memory does not keep the process alive
const network = createMemoryNetwork({ clock: systemClock, random: systemRandom });
const seeds: string[] = [];
async function start() {
  const node = await createNode({
    network: "paths",
    seeds: [...seeds],
    data: seeds.length === 0 && "memory",
    transport: network.transport(),
  });
  seeds.push(...node.addresses);
  return node;
}
const [a, b, c] = [await start(), await start(), await start()];

const Numbers = defineStream("numbers", { schema: anything<{ n: number }>() });
const producer = a.streams.produce(Numbers);
const items = b.streams.consume(Numbers)[Symbol.asyncIterator]();
await producer.when.subscribed();
await measure("send", "producer.send() to `for await` at a consumer", async () => {
  const next = items.next();
  await producer.send({ n: 1 });
  await next;
});

let offers = 0;
await measure("announce", "a new producer to the catalog of another node", async () => {
  const seen = new Promise<void>((resolve) => {
    const listener = b.discovery.catalog.subscribe(() => {
      listener[Symbol.dispose]();
      resolve();
    });
  });
  a.streams.produce(defineStream(`offer-${offers++}`));
  await seen;
});

const machine = defineMachine("sum", {
  command: anything<number>(),
  create: () => {
    let sum = 0;
    return {
      apply: (add) => {
        sum += add;
        return sum;
      },
      query: (_: "sum") => sum,
      snapshot: () => [new Uint8Array(1)],
      restore: () => {},
    };
  },
});
/** Few heartbeats: also on a busy machine, most runs have none. */
const timings = { ...lanTimings, heartbeatMs: 1_000, electionMinMs: 3_000, electionMaxMs: 4_000 };
const common = { storage: memoryStorage(), timings };
const key = createGroupKey();
const members = await Promise.all(
  [a, b, c].map(({ groups }) =>
    groups.join({ ...common, storage: memoryStorage(), key, machine, founders: 3 }),
  ),
);
await Promise.all(members.map(({ when }) => when.online()));
const leader = members.find(({ status }) => status.value.role === "leader");
if (leader === undefined) throw new Error("the group has no leader");
await measure("execute", "group.execute() at the leader of three members", () => leader.execute(1));

const Prices = defineMap("prices", { schema: anything<number>() });
const [writer, reader] = await Promise.all([b.open(Prices), c.open(Prices)]);
const changes = reader.watch()[Symbol.asyncIterator]();
await reader.size(); // by now the watch has reached the data node
let price = 0;
await measure("map.set", "map.set() of a client to a watcher on another client", async () => {
  const next = changes.next();
  await writer.set("apple", ++price);
  await next;
});

await Promise.all([a, b, c].map((node) => node.close()));
clearInterval(keepAlive);
session.disconnect();
