import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import {
  defineEventLog,
  defineFunction,
  defineMap,
  defineQueue,
  defineStream,
  defineTopic,
  defineView,
  type Node,
  PermanentError,
} from "mosaik";
import { z } from "zod";
import { patiently } from "./patiently.ts";

const schema = z.number();
export const Numbers = defineStream("numbers", { schema });
export const Lines = defineStream("lines", { schema: z.string() });
export const WakeUp = defineTopic("wake-up");
export const History = defineEventLog("history", { schema });
/** How often the consumer group has handled each event of {@link History}, by its offset. */
export const Handled = defineMap("handled", { key: z.number(), schema });
export const Latest = defineMap("latest", { schema });
export const Jobs = defineQueue("jobs", { schema });

let folded = 0;
export const Sum = defineView("sum", {
  from: History,
  version: 1,
  initial: () => 0,
  reduce(sum, number) {
    folded++;
    return sum + number;
  },
});

/** Returns the peers in the catalog of a process. */
export const ListPeers = defineFunction("list-peers", { output: z.array(z.string()) });
/** Returns the spaces of which a data node has a replica. */
export const ListHeld = defineFunction("list-held", { output: z.array(z.string()) });
export const SendTen = defineFunction("send-ten", {});
/** Returns how many items a producer has dropped for each consumer. */
export const CountDropped = defineFunction("count-dropped", {
  output: z.record(z.string(), schema),
});
/** Returns the local copies of a follower, and the number of events that it has folded itself. */
export const ReadCopies = defineFunction("read-copies", {
  output: z.object({
    latest: z.record(z.string(), schema),
    sum: schema.optional(),
    folded: schema,
  }),
});
/** Returns the elections that a candidate leads. */
export const ListLed = defineFunction("list-led", { output: z.array(z.string()) });

/** There are so many elections that the hash gives each of two candidates some of them. */
export const elections = Array.from({ length: 32 }, (_, number) => `key-${number}`);

/** A process with this tag stops in the middle of its work, so that the test can kill it there. */
export const doomed = "doomed";

async function hangIfDoomed(node: Node, tell: Tell): Promise<void> {
  if (!node.discovery.catalog.value.me.tags.has(doomed)) return;
  tell("hanging");
  await once(node.closing, "abort");
}

type Tell = (note: unknown) => void;

/** What a process can do. It tells the test what happens over the IPC channel, which does not depend on mosaik. */
export const roles = {
  idle(node) {
    node.functions.serve(ListPeers, () => [...node.discovery.catalog.value.peers.keys()]);
    node.functions.serve(ListHeld, () => [...(node.dataNode?.spaces.keys() ?? [])]);
  },

  /** Sends at most 100 numbers a second. */
  counter(node) {
    const producer = node.streams.produce(Numbers);
    void (async () => {
      for (let number = 0; ; number++) {
        await producer.send(number);
        await pause(10);
      }
    })();
  },

  async droppingProducer(node) {
    const producer = node.streams.produce(Numbers, {
      lag: { policy: "drop-oldest", maxItems: 16 },
    });
    let next = 0;
    node.functions.serve(SendTen, async () => {
      await producer.sendMany(Array.from({ length: 10 }, () => next++));
    });
    node.functions.serve(CountDropped, () =>
      Object.fromEntries(producer.consumers.map(({ peer, dropped }) => [peer, dropped])),
    );
    await producer.when.subscribed({ atLeast: 2 });
  },

  /** Reads nothing until it gets a message on a topic. */
  async sleepingConsumer(node, tell) {
    const consumer = node.streams.consume(Numbers, { tuning: { windowBytes: 4_096 } });
    const woken = Promise.withResolvers<unknown>();
    await node.topics.subscribe(WakeUp, "all", { onMessage: woken.resolve });
    void woken.promise.then(async () => {
      for await (const delivery of consumer.deliveries()) tell(delivery);
    });
  },

  /** Like a database, it refuses a whole batch if one line is bad, and does not say which. */
  importer(node, tell) {
    const store = (lines: readonly string[]): void => {
      if (lines.includes("bad")) throw new PermanentError("a line is bad");
      tell({ stored: lines });
    };
    node.streams.workBatches(Lines, "importers", store, {
      onDeadLetter: (line) => tell({ deadLetter: line }),
    });
  },

  async recorder(node, tell) {
    const history = await patiently(() => node.open(History));
    node.streams.record(Numbers, history, { unknownFields: "drop" });
    history.work("count", async (_number, run) => {
      if (run.offset >= 10) await hangIfDoomed(node, tell);
      await run.acknowledge((tx) => tx.open(Handled).increment(run.offset, 1));
    });
  },

  async follower(node) {
    const latest = await patiently(async () => (await node.open(Latest)).replica());
    const sum = node.views.fold(Sum);
    await sum.when.ready();
    node.functions.serve(ReadCopies, () => ({
      latest: Object.fromEntries(latest),
      sum: sum.get(""),
      folded,
    }));
  },

  async worker(node, tell) {
    // With this lease, a busy machine is no reason to run a job again.
    (await patiently(() => node.open(Jobs))).work((number) => tell(number), { leaseMs: 600_000 });
  },

  async workflowWorker(node, tell) {
    (await patiently(() => node.open(Jobs))).work(
      async (_number, run) => {
        const startedBy = await run.step("first", () => {
          tell("first");
          return node.peer;
        });
        await run.step("second", async () => {
          await hangIfDoomed(node, tell);
          tell(`second, after the first step of ${startedBy}`);
        });
      },
      { steps: ["first", "second"] },
    );
  },

  candidate(node) {
    const led = new Set<string>();
    for (const name of elections) {
      const lead = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
        led.add(name);
        if (!signal.aborted) await once(signal, "abort");
        led.delete(name);
      };
      void node.lead(name, lead, { spread: true });
    }
    node.functions.serve(ListLed, () => [...led]);
  },
} satisfies Record<string, (node: Node, tell: Tell) => unknown>;
