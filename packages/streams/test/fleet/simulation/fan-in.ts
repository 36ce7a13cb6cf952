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
/** A closing producer gives up after two seconds. The consumer's last report may be merged, and takes time to arrive. */
const giveUpMsMax = 2_500;

/** A consumer that loses nothing from one producer loses nothing from many. */
export async function playFanIn(stage: Stage, round: FanIn): Promise<void> {
  const alone = { ...round, producers: 1, mishap: undefined };
  await readBacklogs({ ...stage, name: `${stage.name}-alone` }, alone);
  await readBacklogs(stage, round);
}

async function readBacklogs({ sim, dice, name, hub, fleet }: Stage, round: FanIn): Promise<void> {
  const { policy, ending, windowBytes, quarterMs, mishap } = round;
  const Lines = defineStream<Line>(name);
  // With its other fields and its overhead, an item takes a little more than an eighth of a window.
  const text = "x".repeat(windowBytes / 8 - 50);
  const consumer = hub.node.streams.consume(Lines, { tuning: { windowBytes } });
  const sources = dice.sample(fleet, round.producers).map((process) => {
    const options =
      ending === "recent" ? { recent: {}, lag: { policy, maxItems: 8 } } : { lag: { policy } };
    const producer = process.node.streams.produce(Lines, options);
    return { process, producer, read: 0, isClosed: false };
  });
  await sim.expect(`${name} is subscribed`, () => consumer.producers.length === sources.length);

  let isReading = true;
  const read = async (): Promise<void> => {
    for await (const lines of round.readsBatches
      ? consumer.batches({ maxItems: 2 })
      : singly(consumer)) {
      for (const { from, n } of lines) {
        const source = sources[from];
        if (source?.read === n) source.read++;
        else sim.violation(`${name}: a consumer that keeps reading has lost items before ${n}`);
      }
      await sim.sleep((lines.length * quarterMs) / 2);
      if (!isReading) await new Promise(() => {});
    }
  };
  void read();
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
  if (mishap === "stop") {
    isReading = false;
    const haveClosed = () => sources.every(({ isClosed }) => isClosed);
    await sim.expect(`${name} has given up a consumer that has stopped`, haveClosed, giveUpMsMax);
  } else {
    const victim = mishap === "crash" ? dice.pick(sources).process.machine : undefined;
    if (victim !== undefined) void sim.inflict("kill-client", { victim });
    const living = () => sources.filter(({ process }) => process.isAlive);
    if (await sim.until(() => living().every(({ read }) => read === itemsEach), readingMs + 5_000))
      sim.count("backlogs", living().length);
    else sim.violation(`${name}: a consumer that keeps reading has lost the last items`);
  }
  await consumer.close();
  for (const { process, producer } of sources) if (process.isAlive) void producer.close();
}

async function* singly(consumer: Consumer<Line>): AsyncIterable<Line[]> {
  for await (const line of consumer) yield [line];
}
