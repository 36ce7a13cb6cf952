import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { median, medianRatio } from "../statistics.ts";
import type { ReplayCalls } from "./calls.ts";
import { startKafka } from "./kafka.ts";

/** Number of measurements of each kind. */
const rounds = 5;

const program = new URL("./worker.ts", import.meta.url);

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [64, 1_024].map((bytes) => ({
  name: `replay-${bytes}`,
  run: (options, seats) => benchReplay(options, seats, bytes),
}));

/**
 * Items per second of a live stream, and of another stream from the history that the producer's node retains,
 * alternating. The time for history runs from the call to the last item and includes finding the node. If Kafka is
 * installed, the same number of items from the start of a topic, in the same rounds.
 */
async function benchReplay({ quick }: BenchOptions, seats: Seats, bytes: number): Promise<Figures> {
  const seat = (role: string) => seats.start<ReplayCalls>(program, role);
  const [source, reader] = [seat("source"), seat("reader")];
  const invite = await source.call("open", { seeds: [] });
  await reader.call("open", { seeds: [invite] });
  // Half a second and more each time: with less, how the processor was shared says more than the code.
  const items = Math.floor((quick ? 200_000_000 : 500_000_000) / (bytes + 32));
  const live: number[] = [];
  const replayed: number[] = [];
  const ofKafka: number[] = [];
  await source.call("retain", { items, bytes });
  await using kafka = await startKafka();
  if (kafka === undefined) console.error("Kafka left out: no kafka-server-start.sh on the PATH");
  else await source.call("fillKafka", { address: kafka.address, items, bytes });
  for (let round = 0; round <= rounds; round++) {
    const [perSecond] = await Promise.all([
      reader.call("live", { items }),
      source.call("send", { items, bytes }),
    ]);
    const again = await reader.call("replay", { items });
    const kafkas = kafka && (await reader.call("replayKafka", { address: kafka.address, items }));
    if (round === 0) continue; // a warm-up
    live.push(perSecond);
    replayed.push(again);
    if (kafkas !== undefined) ofKafka.push(kafkas);
  }
  await Promise.all([source.stop(), reader.stop()]); // in order, so that profiles are written
  const [livePerSecond, replayPerSecond] = [median(live), median(replayed)];
  return {
    bytes,
    items,
    livePerSecond: Math.round(livePerSecond),
    replayPerSecond: Math.round(replayPerSecond),
    ratio: Math.round((replayPerSecond / livePerSecond) * 100) / 100,
    ...(kafka && {
      kafkaPerSecond: Math.round(median(ofKafka)),
      kafkaRatio: Math.round(medianRatio(replayed, ofKafka) * 100) / 100,
    }),
  };
}
