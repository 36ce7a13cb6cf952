import { discovery } from "@mosaik/discovery";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import { indexedDbBlocks, indexedDbCheckpoints } from "@mosaik/store/history/browser";
import { streams } from "@mosaik/streams";
import { composeNode } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { checkpointDelayMs } from "../../src/history/config.ts";
import { type CheckpointStorage, history, views } from "../../src/history/index.ts";
import { Count, sums } from "../../src/view/test/sums.ts";

/*
 * A page that retains a stream, and folds a view of it with checkpoints.
 */

let saves = 0;
/**
 * The timers that are as long as the delay of a checkpoint. The test decides when they are over. Some
 * time limits have the same length, so the timer of the checkpoint need not be the latest.
 */
const held = new Set<() => void>();
const clock: typeof systemClock = {
  ...systemClock,
  after: (ms, run) => {
    if (ms !== checkpointDelayMs) return systemClock.after(ms, run);
    held.add(run);
    return { cancel: () => void held.delete(run) };
  },
};

/** A storage that counts the saved checkpoints. */
function counted(storage: CheckpointStorage): CheckpointStorage {
  return {
    open: async (view) => {
      const stored = await storage.open(view);
      return {
        read: () => stored.read(),
        replace: async (chunks) => {
          await stored.replace(chunks);
          saves++;
        },
        close: () => stored.close(),
      };
    },
  };
}

const { view, folded } = sums();

async function open() {
  const memory = createMemoryNetwork({ clock, random: systemRandom });
  const node = await composeNode({
    network: "test",
    secretKey: new Uint8Array(32).fill(7),
    transport: memory.transport({ address: "/memory/1" }),
    tuning: { system: { clock } },
    services: { discovery: discovery(), streams: streams(), history: history(), views: views() },
  });
  const store = await node.history.retain(Count, { storage: indexedDbBlocks() });
  const storage = counted(indexedDbCheckpoints());
  const fold = node.views.fold(view, { storage, tuning: { snapshotWaitMs: 0 } });
  const producer = node.streams.produce(Count);
  await producer.when.subscribed();
  return { node, store, fold, producer };
}

let page: Awaited<ReturnType<typeof open>> | undefined;

/** Starts the node and returns the view when all retained items are folded. */
export async function start(): Promise<Found> {
  page = await open();
  const { fold, store } = page;
  await fold.when.reaches(store.position);
  const sum = [...fold.entries()].reduce((all, [, value]) => all + value, 0);
  return { sum, entries: fold.size, missed: fold.missed, folded: [...folded] };
}

/** The content of the view. `folded`: the items that were folded since the page was loaded. */
export interface Found {
  readonly sum: number;
  readonly entries: number;
  readonly missed: number;
  readonly folded: readonly number[];
}

/** Sends numbers and waits until they are folded and stored as history. */
export async function send([from, to]: [number, number]): Promise<void> {
  if (page === undefined) throw new Error("call start() first");
  const { node, store, fold, producer } = page;
  for (let n = from; n < to; n++) await producer.send(n);
  const position = new Map([[node.peer, producer.position]]);
  await Promise.all([fold.when.reaches(position), store.when.reaches(position)]);
  await store.flush();
}

/** Writes a checkpoint. */
export async function save(): Promise<void> {
  const before = saves;
  for (const run of [...held]) if (held.delete(run)) run();
  while (saves === before) await new Promise((resolve) => setTimeout(resolve, 1));
}

/** Closes the node. */
export async function stop(): Promise<void> {
  await page?.node.close();
}
