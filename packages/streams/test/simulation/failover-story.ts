import { expect } from "vitest";
import type { ProduceOptions } from "../../src/index.ts";
import type { Cluster } from "../cluster.ts";
import { Feed, type Reader, rankOf, type Source, Ticks } from "../feed.ts";

/** Long enough to notice a silent peer, for two attempts to time out, and for the longest backoff. */
const settleMsMax = 45_000;

/** A place in the ranking. After a crash, a new node takes it. */
interface Seat {
  readonly rank: number;
  readonly options: ProduceOptions<number>;
  source: Source;
  /** Ends the fault that keeps the readers from this producer, if there is one. */
  repair?: (() => unknown) | undefined;
}

const rankOfSeat = ({ source }: Seat) => rankOf(source.node.discovery.catalog.value.me);

/**
 * Four producers send one feed. They crash, vanish, close, go offline, change their ranks and come
 * back. Each consumer must settle on the best online producers and the offline producers before
 * them, and must never skip a part of the feed at a switch without a gap or a state.
 */
export async function failoverStory(cluster: Cluster): Promise<void> {
  const random = cluster.world.random("story");
  const chance = (probability: number) => random.next() < probability;
  const feed = new Feed(cluster);
  const home = await cluster.node();
  const seats: Seat[] = [];
  for (const rank of [0, 1, 2, 3]) {
    const options = {
      ...(chance(0.5) && { recent: { items: chance(0.5) ? 20 : 10_000 } }),
      ...(chance(0.4) && { initialState: () => [feed.tick] }),
      ...(chance(0.5) && { onlineWhen: { tags: [`needed-by-${rank}`] } }),
    };
    seats.push({ rank, options, source: await feed.source(rank, options) });
  }
  const readers = [1, 2].flatMap((best) =>
    (["latest", "first", "initial-state"] as const).map((start) => ({
      best,
      ...feed.read(home, best, start),
    })),
  );
  const ranked = () => seats.toSorted((a, b) => rankOfSeat(a) - rankOfSeat(b));

  const toggle = ({ discovery }: typeof home, tag: string): void => {
    if (discovery.catalog.value.me.tags.has(tag)) discovery.removeTags(tag);
    else discovery.addTags(tag);
  };
  const disturb = async (seat: Seat): Promise<void> => {
    const { source, rank, options, repair } = seat;
    seat.repair = undefined;
    if (repair !== undefined) await repair();
    else if (options.onlineWhen && chance(0.5)) toggle(home, `needed-by-${rank}`);
    else if (chance(0.3)) toggle(source.node, "promoted");
    else if (chance(0.4)) {
      const cut = cluster.memory.partition([source.node.peer]);
      seat.repair = () => cut[Symbol.dispose]();
    } else if (chance(0.5)) {
      feed.crash(source);
      seat.repair = async () => {
        seat.source = await feed.source(rank, options);
      };
    } else {
      await source.producer.close();
      seat.repair = () => {
        source.producer = source.node.streams.produce(Ticks, options);
      };
    }
  };

  const isSettled = ({ best, consumer, deliveries }: (typeof readers)[number]): boolean => {
    const { tags } = home.discovery.catalog.value.me;
    const subscribed = new Set(consumer.producers.map(({ peer }) => peer));
    let online = 0;
    for (const { source, options, rank, repair } of ranked()) {
      if (repair !== undefined || online === best) continue;
      if (!subscribed.delete(source.node.peer)) return false;
      if (options.onlineWhen && !tags.has(`needed-by-${rank}`)) continue;
      online++;
      const last = deliveries.findLast(({ producer }) => producer === source.node.peer);
      if (last?.kind !== "item" || last.item !== feed.tick) return false;
    }
    return subscribed.size === 0;
  };

  for (let round = 0; round < 24; round++) {
    const seat = ranked()[Math.floor(random.next() ** 1.5 * seats.length)];
    if (seat !== undefined) await disturb(seat);
    await feed.run(random.next() ** 2 * 2_000);
    if (chance(0.4)) continue; // the next fault meets a switch that is under way
    for (let ms = 0; !readers.every(isSettled); ms += 500) {
      expect(ms, `the time to settle in round ${round}`).toBeLessThan(settleMsMax);
      await feed.run(500);
    }
  }
  for (const reader of readers) expect(violationsOf(reader, reader.best)).toEqual([]);
}

function violationsOf({ deliveries }: Reader, best: number): string[] {
  const violations: string[] = [];
  const lastOf = new Map<string, number>();
  /** The newest tick that was read. */
  let newest = 0;
  /** The producers that were read last. A hole in their own items is not due to a switch. */
  let current: string[] = [];
  /** The producers that have announced a gap or a state since their last new tick. */
  const excused = new Set<string>();
  for (const delivery of deliveries) {
    const { producer } = delivery;
    if (delivery.kind !== "item") excused.add(producer);
    else {
      const { item: tick } = delivery;
      if (tick <= (lastOf.get(producer) ?? 0)) violations.push(`a producer repeated ${tick}`);
      lastOf.set(producer, tick);
      if (tick < newest) continue;
      const isSwitch = current.length === best && !current.includes(producer);
      if (isSwitch && tick > newest + 1 && !excused.has(producer)) {
        violations.push(`a switch skipped from ${newest} to ${tick} without a gap`);
      }
      excused.delete(producer);
      current = [producer, ...current.filter((each) => each !== producer)].slice(0, best);
      newest = tick;
    }
  }
  return violations;
}
