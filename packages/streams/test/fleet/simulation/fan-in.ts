import { type Consumer, defineStream } from "@mosaik/streams";
import type { FanIn } from "./plan.ts";
import type { Stage } from "./stage.ts";

interface Line {
  readonly from: number;
  readonly n: number;
  readonly text: string;
}

/** The items of each producer, which fill a window more than three times. */
const itemsEach = 26;
/** A closing producer gives up a loop that hangs after 25 seconds. The loop's last report comes late, and takes time to arrive. */
const giveUpMsMax = 26_500;

/** A consumer that loses nothing from one producer loses nothing from many. */
export async function playFanIn(stage: Stage, round: FanIn): Promise<void> {
  const alone = { ...round, producers: 1, mishap: undefined };
  await readBacklogs({ ...stage, name: `${stage.name}-alone` }, alone);
  await readBacklogs(stage, round);
}

async function readBacklogs({ sim, dice, name, hub, fleet }: Stage, round: FanIn): Promise<void> {
  const { policy, ending, windowBytes, quarterMs, reader, mishap } = round;
  const Lines = defineStream<Line>(name);
  // With its other fields and its overhead, an item takes a little more than an eighth of a window.
  const text = "x".repeat(windowBytes / 8 - 50);
  const sources = dice.sample(fleet, round.producers).map((process) => {
    const options =
      ending === "recent"
        ? { recent: { items: 1 }, lag: { policy, maxItems: 8 } }
        : { lag: { policy } };
    const producer = process.node.streams.produce(Lines, options);
    return { process, producer, read: new Set<number>(), isClosed: false };
  });
  let isReading = true;
  const handle = async (lines: readonly Line[]): Promise<void> => {
    for (const { from, n } of lines) {
      const source = sources[from];
      // Items without a key may reach a worker in any order.
      if (source?.read.size === n || reader === "worker") source?.read.add(n);
      else sim.violation(`${name}: a consumer that keeps reading has lost items before ${n}`);
    }
    await sim.sleep((lines.length * quarterMs) / 2);
    if (!isReading) await new Promise(() => {});
  };
  const { streams } = hub.node;
  const tuning = { windowBytes };
  const consumer =
    reader === "worker"
      ? streams.work(Lines, "workers", (line) => handle([line]), { concurrency: 1, tuning })
      : read(streams.consume(Lines, { tuning }), reader, handle);
  const isSubscribed = () => sources.every(({ producer }) => producer.consumers.length === 1);
  await sim.expect(`${name} is subscribed`, isSubscribed);

  for (const [from, source] of sources.entries()) {
    const send = async (): Promise<void> => {
      await sim.sleep(dice.between(0, 300));
      for (let n = 0; n < itemsEach; n++) await source.producer.send({ from, n, text });
      if (ending === "recent") return;
      await source.producer.close();
      source.isClosed = true;
    };
    void send();
  }

  const readingMs = (sources.length * itemsEach * quarterMs) / 2;
  if (mishap !== undefined) await sim.sleep(dice.between(300, 300 + readingMs / 4));
  if (mishap === "stop" && reader !== "worker") {
    isReading = false;
    const haveClosed = () => sources.every(({ isClosed }) => isClosed);
    await sim.expect(`${name} has given up a consumer that has stopped`, haveClosed, giveUpMsMax);
  } else {
    const victim = mishap === "crash" ? dice.pick(sources).process.machine : undefined;
    if (victim !== undefined) void sim.inflict("kill-client", { victim });
    const living = () => sources.filter(({ process }) => process.isAlive);
    if (
      await sim.until(
        () => living().every(({ read }) => read.size === itemsEach),
        readingMs + 5_000,
      )
    )
      sim.count("backlogs", living().length);
    else sim.violation(`${name}: a consumer that keeps reading has lost the last items`);
  }
  await consumer.close();
  for (const { process, producer } of sources) if (process.isAlive) void producer.close();
}

/** Starts a loop over a consumer, and returns that consumer. */
function read(
  consumer: Consumer<Line>,
  reader: "items" | "batches",
  handle: (lines: readonly Line[]) => Promise<void>,
): Consumer<Line> {
  const loop = async (): Promise<void> => {
    if (reader === "items") for await (const line of consumer) await handle([line]);
    else for await (const lines of consumer.batches({ maxItems: 2 })) await handle(lines);
  };
  void loop();
  return consumer;
}
