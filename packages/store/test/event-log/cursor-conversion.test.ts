import { describe, expect, it } from "vitest";
import { encodeKey } from "../../src/engine/encoding/key-format.ts";
import { Registry } from "../../src/engine/registry.ts";
import { readQueueHead } from "../../src/jobs/queue/operations/records/queue-head.ts";
import { reachedLimit } from "../../src/replay/consumer-groups/operations/feed.ts";
import { describeGroup } from "../../src/replay/consumer-groups/operations/group-report.ts";
import {
  readLargestCursors,
  readWaitingOffsets,
} from "../../src/replay/consumer-groups/operations/key-cursors.ts";
import { groupRef } from "../../src/replay/event-log/group-names.ts";
import type { EventLog } from "../../src/replay/event-log/index.ts";
import { logLimits } from "../../src/replay/event-log/operations/limits.ts";
import type { KeyspaceMember } from "../../src/server/data-node/member.ts";
import { builtInKinds, latestLevel } from "../../src/server/kinds.ts";
import { type Cluster, inCluster, type Server } from "../cluster.ts";
import { lowerLimits } from "../lower-limits.ts";
import { append, numbers, range, untilDone } from "./setup.ts";

const group = groupRef(numbers(), "g");
/** Events of `ann`. Her cursor lists the first, and has the others in its overflow range. */
const discarded = [6, 42, 60];

/** `bob` begins late, so `ann` has a long overflow range by the time that he reaches the limit. */
function keyOf(value: number): string {
  if (value % 3 === 0) return "ann";
  return value % 3 === 1 && value > 45 ? "bob" : "eve";
}

const offsetsOf = (key: string, end: number, without: number[] = []): number[] =>
  range(0, end).filter((value) => keyOf(value) === key && !without.includes(value));

/** A group at level 2 that has stopped at the overflow ranges of the failing keys `ann` and `bob`. */
class StoppedGroup {
  readonly seen: number[] = [];
  isDown = true;
  readonly #cluster: Cluster;
  #server: Server;

  constructor(cluster: Cluster, server: Server, log: EventLog<number>) {
    this.#cluster = cluster;
    this.#server = server;
    const handler = (value: number): void => {
      if (this.isDown && keyOf(value) !== "eve") throw new Error("down");
      this.seen.push(value);
    };
    log.work("g", handler, { retry: { attempts: 1_000, backoffMs: 1_000, maxBackoffMs: 1_000 } });
  }

  async rise(): Promise<void> {
    await this.#server.close();
    const registry = new Registry(builtInKinds, latestLevel);
    this.#server = await this.#cluster.restart(this.#server, {}, { registry });
    await this.#cluster.until(() => this.seen.includes(119), 60_000);
  }

  /** What the data node has stored. */
  read() {
    const { machine } = this.#server.dataNode.spaces.get("default") as unknown as KeyspaceMember; // the public type hides it
    const context = { level: machine.level, now: 0, table: machine.view.bind(machine) };
    const table = machine.view(group);
    const head = readQueueHead(table);
    // An overflow range also yields the offsets of other keys.
    const all = { from: 0, to: Number.MAX_SAFE_INTEGER, reverse: false };
    const ann = [...readWaitingOffsets(table, encodeKey("ann"), all)].filter(
      (offset) => keyOf(offset) === "ann",
    );
    return {
      limit: reachedLimit(head, context),
      overflows: head.feed?.cursors.overflows,
      largest: readLargestCursors(table, 10).map(({ count }) => count),
      seeks: describeGroup(group, context)?.seeks,
      ann,
    };
  }

  seenOf(key: string): number[] {
    return this.seen.filter((value) => keyOf(value) === key);
  }
}

function withStoppedGroup(
  conversionPauseMs: number,
  test: (stopped: StoppedGroup, log: EventLog<number>, cluster: Cluster) => Promise<void>,
): Promise<void> {
  const limits = { cursorOffsets: 10, cursorOverflows: 2, pageRuns: 2, scannedEvents: 8 };
  lowerLimits(logLimits, { ...limits, conversionPauseMs });
  return inCluster(async (cluster) => {
    const server = await cluster.dataNode({ founders: 1, registry: new Registry(builtInKinds, 2) });
    const log = await (await cluster.client()).open(numbers());
    await append(log, range(0, 120), keyOf);
    const stopped = new StoppedGroup(cluster, server, log);
    await cluster.sleep(2_000);
    await log.consumerGroup("g").discard(discarded);
    await test(stopped, log, cluster);
  });
}

describe("the cursors of level 2", () => {
  it("stop their group at that level, which counts no seeks", () =>
    withStoppedGroup(100, async (stopped, log, cluster) => {
      await log.consumerGroup("g").seek({ offset: 75 });
      await cluster.sleep(2_000);
      expect(await log.consumerGroup("g").status()).toMatchObject({ nextOffset: 80 });
      expect(stopped.read()).toMatchObject({
        limit: "cursorOverflows",
        seeks: undefined,
        ann: offsetsOf("ann", 80, [0, ...discarded]),
      });
    }));

  it("are converted at level 3, without the events that were discarded", () =>
    withStoppedGroup(100, async (stopped, log, cluster) => {
      await stopped.rise();
      await cluster.sleep(2_000);
      expect(stopped.read()).toEqual({
        limit: undefined,
        overflows: 0,
        largest: [36, 24],
        seeks: 0,
        ann: offsetsOf("ann", 120, [0, ...discarded]),
      });
      stopped.isDown = false;
      await untilDone(log, cluster);
      for (const key of ["ann", "bob", "eve"])
        expect(stopped.seenOf(key)).toEqual(offsetsOf(key, 120, discarded));
    }));

  it("hold up nothing, and can be moved back over, while they are half converted", () =>
    withStoppedGroup(3_600_000, async (stopped, log, cluster) => {
      await stopped.rise();
      await cluster.sleep(2_000);
      const ann = offsetsOf("ann", 120, [0, ...discarded]);
      expect(stopped.read()).toMatchObject({ overflows: 2, ann });
      await log.consumerGroup("g").seek({ offset: 100 });
      await log.consumerGroup("g").seek({ offset: 50 });
      await cluster.sleep(2_000);
      expect(stopped.read()).toMatchObject({ overflows: 1, seeks: 2 });
      stopped.isDown = false;
      await untilDone(log, cluster);
      expect(stopped.seenOf("ann")).toEqual(offsetsOf("ann", 120, [6, 42]));
      expect(stopped.seenOf("bob")).toEqual(offsetsOf("bob", 120));
    }));
});
