import { flushCompileCache } from "node:module";
import { collections, type MapReader, type MapWriter } from "@mosaik/collections";
import { discovery } from "@mosaik/discovery";
import { GroupKey, GroupsSection, groups, lanTimings, RecoverAction } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { fileStorage } from "@mosaik/groups/node";
import { isMosaikError } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import { composeNode, diagnostics } from "@mosaik/transport";
import { libp2pLog, libp2pTransport } from "@mosaik/transport/libp2p";
import type { Ask, Contents, Notice, ProcessInit } from "./messages.ts";
import { type CollectionName, Durable, type Ranges, type updates, Volatile } from "./written.ts";

/*
 * A process of a deployment, written like one of a user: opens two collections, writes continuously, and closes them
 * on SIGTERM.
 */

/** Pause between two writes to a collection, ms. */
const pauseMs = 15;

/** Number of times that a read which failed is tried. */
const readAttemptsMax = 15;

const init: ProcessInit = JSON.parse(process.argv[2] ?? "{}");
const say = (notice: Notice): void => void process.send?.(notice);
process.on("disconnect", () => process.exit(0));
process.stderr.on("error", () => {}); // the log of this process is on the full disk, too

let { clockOffMs = 0 } = init;
const writeKey = "d5fbebfa160b57bc27d9410939fecf08";
const node = await composeNode({
  network: "operations",
  seeds: [...init.seeds],
  secret: init.secret,
  secretKey: Buffer.from(init.secretKey, "hex"),
  transport: libp2pTransport({ listen: [`/ip4/127.0.0.1/tcp/${init.port}`] }),
  services: {
    discovery: discovery(),
    groups: groups(),
    collections: collections(),
    diagnostics: diagnostics({ writeKey }),
  },
  tuning: { system: { clock: { ...systemClock, now: () => systemClock.now() + clockOffMs } } },
  log: libp2pLog(),
});
const key = GroupKey.of(Buffer.from(init.groupKey, "hex"));
const inMemory = { key, storage: memoryStorage(), timings: lanTimings };
const onDisk = { key, storage: fileStorage(init.directory), timings: lanTimings, founders: 3 };

const isServer = init.role === "server";
const volatile = await node.collections.writer(Volatile, inMemory);
const durable = isServer ? await node.collections.writer(Durable, onDisk) : undefined;
const readable: Record<CollectionName, MapReader<string, Ranges>> = {
  durable: durable ?? (await node.collections.reader(Durable, inMemory)),
  volatile,
};
for (const collection of ["durable", "volatile"] as const) tellHealth(collection);
flushCompileCache(); // a killed process leaves none by itself

const ending = new AbortController();
const writing = Promise.all([write("volatile", volatile), durable && write("durable", durable)]);

process.on("message", async (ask: Ask) => {
  if (ask.kind === "set-clock") clockOffMs = ask.offMs;
  else if (ask.kind === "recover") await recover();
  else {
    const { collection } = ask;
    const contents = await readAll(collection).catch(String);
    say({ kind: "contents", collection, contents });
  }
});
process.once("SIGTERM", async () => {
  ending.abort();
  await writing;
  await node.close();
  process.exit(0);
});

/** Does what `mosaik groups recover` does, for every group on a disk that has no leader. */
async function recover(): Promise<void> {
  await using client = await node.diagnostics.inspect(node.peer, { grant: "write", key: writeKey });
  const joined = await client.read(GroupsSection);
  const stopped = Object.entries(joined).filter(([, group]) => group.durable && !group.online);
  for (const [group] of stopped) {
    const { instance } = await client.act(RecoverAction, { group });
    process.stderr.write(`${init.name} continues ${group} as ${instance}\n`);
  }
}

function tellHealth(collection: CollectionName): void {
  let told = "";
  readable[collection].status.subscribe(({ state, reason, role, online, settled, conflicts }) => {
    const health = { state, reason, role, online, settled, conflicts };
    const text = JSON.stringify(health);
    if (text === told) return;
    told = text;
    say({ kind: "health", collection, health });
    process.stderr.write(`${new Date().toISOString()} ${init.name} ${collection} ${text}\n`);
  });
}

/** Writes 1, 2, 3, …. A number whose write failed may or may not exist, and is not written again. */
async function write(
  collection: CollectionName,
  to: MapWriter<string, Ranges, typeof updates>,
): Promise<void> {
  const { signal } = ending;
  await Promise.resolve(to.when.online({ signal })).catch(() => {}); // it is told to terminate
  for (let number = 1; !signal.aborted; number++) {
    try {
      await to.update(init.name, "add", number);
      const atMs = performance.timeOrigin + performance.now();
      say({ kind: "written", collection, number, atMs });
    } catch (error) {
      process.stderr.write(
        `${new Date().toISOString()} ${init.name} ${collection} ${number} ${error}\n`,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** Reads a collection as users do who retry: on a busy machine a query can take too long. */
async function readAll(collection: CollectionName): Promise<Contents> {
  for (let attempts = 1; ; attempts++) {
    try {
      const { view } = await readable[collection].read({ consistency: "strong" });
      return [...view];
    } catch (error) {
      const isRetryable = isMosaikError(error) && error.retryable;
      if (!isRetryable || attempts === readAttemptsMax) throw error;
    }
  }
}
