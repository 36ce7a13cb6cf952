import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { RaftLimits } from "../../src/raft/limits.ts";
import type { RaftEntry } from "../../src/raft/log.ts";
import { rangeBytes, rangeDigest } from "../../src/raft/log.ts";
import { type MemberId, memberId } from "../../src/raft/membership.ts";
import type { LogCheckpoint } from "../../src/raft/messages.ts";
import {
  genesis,
  header,
  leader,
  limits,
  logOf,
  me,
  NodeFixture,
  one,
  three,
  two,
} from "./node-fixture.ts";

const lateMs = 2 * limits.minElectionMs;

/**
 * A member with the first entry only, whose leader has sent it a checkpoint with ranges of `each`
 * entries.
 */
class Fetcher extends NodeFixture {
  readonly #log: readonly RaftEntry[];

  constructor(
    log: readonly RaftEntry[],
    each: number,
    providers: readonly MemberId[],
    others: Partial<RaftLimits> = {},
  ) {
    super(me, [genesis], others);
    this.#log = log;
    this.receive(leader, checkpointOf(log, each, providers));
  }

  /** Advances the time, with heartbeats from its leader. */
  override advance(ms: number): void {
    this.now += ms;
    this.receive(leader, { kind: "heartbeat", ...header, commit: 1, round: 0 });
    super.advance(0);
  }

  /** Its requests and its replies to the leader, as text. */
  requests(): string[] {
    return this.sent().flatMap(({ to, message }) => {
      if (message.kind === "fetch") {
        return [`${to.split("#")[0]} ${message.fromIndex}-${message.toIndex}`];
      }
      return message.kind === "append-reply" ? [`has ${message.index}`] : [];
    });
  }

  /** Delivers entries of the log, or changed ones, from a provider. */
  answer(
    from: MemberId,
    [first, last]: readonly [number, number],
    change: (entry: RaftEntry) => RaftEntry = (entry) => entry,
  ): void {
    const entries = this.#log.slice(first - 1, last).map(change);
    this.receive(from, { kind: "fetch-reply", ...header, fromIndex: first, entries });
  }

  get last(): number {
    return this.node.status().lastIndex;
  }
}

function checkpointOf(
  log: readonly RaftEntry[],
  each: number,
  providers: readonly MemberId[],
): LogCheckpoint {
  const ranges: LogCheckpoint["ranges"][number][] = [];
  for (let from = 1; from < log.length; from += each) {
    const entries = log.slice(from, from + each);
    const index = entries.at(-1)?.index ?? 0;
    ranges.push({ index, bytes: rangeBytes(entries), digest: rangeDigest(entries) });
  }
  return { kind: "checkpoint", ...header, fromIndex: 1, ranges, providers };
}

const otherData = (entry: RaftEntry): RaftEntry => ({
  ...entry,
  data: entry.data.map((byte) => byte ^ 1),
});
const log = logOf(12, 10);

describe("catching up", () => {
  it("requests a range from each provider, and appends all ranges together", () => {
    const fetcher = new Fetcher(log, 4, [one, two]);
    expect(fetcher.requests()).toEqual(["one 2-5", "two 6-9"]);
    fetcher.answer(two, [6, 9]);
    expect(fetcher.requests()).toEqual(["two 10-13"]);
    fetcher.answer(two, [10, 13]);
    expect(fetcher.last).toBe(1);
    fetcher.answer(one, [2, 5]);
    expect(fetcher.requests()).toEqual(["has 13"]);
    expect(fetcher.node.entries(2, 20)).toEqual(log.slice(1));
  });

  it("continues a range after a partial answer", () => {
    const fetcher = new Fetcher(log, 12, [one]);
    fetcher.requests();
    fetcher.answer(one, [2, 4]);
    expect(fetcher.requests()).toEqual(["one 5-13"]);
    fetcher.answer(one, [5, 13]);
    expect(fetcher.requests()).toEqual(["has 13"]);
  });

  it("moves the range of a provider that stalls, and tries that one once more after all others", () => {
    const fetcher = new Fetcher(log, 4, [one, two]);
    expect(fetcher.requests()).toEqual(["one 2-5", "two 6-9"]);
    fetcher.advance(lateMs - 1);
    fetcher.answer(two, [6, 9]);
    expect(fetcher.requests()).toEqual(["two 10-13"]);
    fetcher.advance(1);
    expect(fetcher.requests()).toEqual([]); // no other provider is idle
    fetcher.answer(two, [10, 13]);
    expect(fetcher.requests()).toEqual(["two 2-5"]);
    fetcher.advance(lateMs);
    expect(fetcher.requests()).toEqual(["one 2-5"]);
    fetcher.advance(lateMs);
    expect(fetcher.requests()).toEqual(["two 2-5"]);
    fetcher.advance(lateMs);
    expect(fetcher.requests()).toEqual(["has 1"]);
  });

  it("moves the range of a provider that is too slow, even if it sends small answers", () => {
    const fetcher = new Fetcher(log, 12, [one, two]);
    expect(fetcher.requests()).toEqual(["one 2-13"]);
    for (const index of [2, 3, 4]) {
      fetcher.advance(lateMs / 4);
      fetcher.answer(one, [index, index]);
      expect(fetcher.requests()).toEqual([`one ${index + 1}-13`]);
    }
    fetcher.advance(lateMs / 4);
    expect(fetcher.requests()).toEqual(["two 2-13"]);
    fetcher.answer(one, [5, 13]);
    fetcher.answer(two, [2, 13]);
    expect(fetcher.requests()).toEqual(["has 13"]);
  });

  it("gives a provider more time for a range that takes several answers", () => {
    const bytes = rangeBytes(log.slice(1));
    const fetcher = new Fetcher(log, 12, [one, two], { appendBytesMax: bytes / 3 });
    expect(fetcher.requests()).toEqual(["one 2-13"]);
    for (const first of [2, 6]) {
      fetcher.advance(lateMs - 1);
      fetcher.answer(one, [first, first + 3]);
      expect(fetcher.requests()).toEqual([`one ${first + 4}-13`]);
    }
    fetcher.advance(lateMs - 1);
    fetcher.answer(one, [10, 13]);
    expect(fetcher.requests()).toEqual(["has 13"]);
  });

  it("moves the range of a provider that disconnects at once, and uses it again after it reconnects", () => {
    const fetcher = new Fetcher(log, 6, [one, two]);
    fetcher.requests();
    fetcher.bond(one, false);
    expect(fetcher.requests()).toEqual([]);
    fetcher.answer(two, [8, 13]);
    expect(fetcher.requests()).toEqual(["two 2-7"]);
    fetcher.bond(one, true);
    fetcher.bond(two, false);
    expect(fetcher.requests()).toEqual(["one 2-7"]);
    fetcher.answer(one, [2, 7]);
    expect(fetcher.requests()).toEqual(["has 13"]);
  });

  it.each<[string, (fetcher: Fetcher) => void]>([
    ["has nothing", (fetcher) => fetcher.answer(one, [2, 1])],
    ["sends other entries", (fetcher) => fetcher.answer(one, [2, 13], otherData)],
    ["disconnects", (fetcher) => fetcher.bond(one, false)],
  ])("falls back to the leader at once if the only provider %s", (_what, happens) => {
    const fetcher = new Fetcher(log, 12, [one]);
    expect(fetcher.requests()).toEqual(["one 2-13"]);
    happens(fetcher);
    expect(fetcher.requests()).toEqual(["has 1"]);
    fetcher.answer(one, [2, 13]);
    expect(fetcher.requests()).toEqual([]);
    expect(fetcher.last).toBe(1);
  });

  it("falls back to the leader at once if it is connected to no provider", () => {
    expect(new Fetcher(log, 12, [memberId("stranger", "1")]).requests()).toEqual(["has 1"]);
  });

  it("ignores early, late and repeated answers", () => {
    const fetcher = new Fetcher(log, 4, [one, two]);
    fetcher.requests();
    fetcher.answer(two, [10, 13]); // not requested yet
    fetcher.answer(three, [2, 5]); // from a member without a request
    fetcher.answer(one, [3, 5]); // not the next entry of the range
    expect(fetcher.requests()).toEqual([]);
    fetcher.answer(one, [2, 3]);
    fetcher.answer(one, [2, 3]);
    expect(fetcher.requests()).toEqual(["one 4-5"]);
    fetcher.advance(lateMs - 1);
    fetcher.answer(two, [6, 9]);
    fetcher.answer(two, [6, 9]);
    expect(fetcher.requests()).toEqual(["two 10-13"]);
    fetcher.advance(lateMs - 1);
    fetcher.answer(one, [4, 5]); // too late: the request was cancelled
    expect(fetcher.requests()).toEqual([]);
    fetcher.answer(two, [10, 13]);
    fetcher.answer(two, [10, 13], otherData);
    expect(fetcher.requests()).toEqual(["two 2-5"]);
    fetcher.answer(two, [2, 5]);
    expect(fetcher.requests()).toEqual(["has 13"]);
    fetcher.answer(two, [2, 5], otherData);
    expect(fetcher.node.entries(2, 20)).toEqual(log.slice(1));
  });

  it("stops once the leader has sent the entries", () => {
    const fetcher = new Fetcher(log, 12, [one]);
    fetcher.requests();
    const append = { kind: "append", ...header, prevIndex: 1, prevTerm: 0 } as const;
    fetcher.receive(leader, { ...append, entries: log.slice(1), commit: 13, answered: true });
    expect(fetcher.requests()).toEqual(["has 13"]);
    fetcher.advance(lateMs);
    expect(fetcher.requests()).toEqual([]);
  });

  it("rejects more bytes than the checkpoint has for a range", () => {
    const fetcher = new Fetcher(log, 12, [one, two]);
    fetcher.requests();
    const larger = (entry: RaftEntry): RaftEntry => ({ ...entry, data: new Uint8Array(200) });
    fetcher.answer(one, [2, 4], larger); // three entries larger than the whole range
    expect(fetcher.requests()).toEqual(["two 2-13"]);
  });

  it("refuses a checkpoint with an invalid range size", () => {
    for (const bytes of [limits.fetchBytesMax + 1, 12 * 32 - 1, Number.NaN]) {
      const fixture = new NodeFixture(me, [genesis]);
      const checkpoint = checkpointOf(log, 12, [one]);
      const ranges = checkpoint.ranges.map((point) => ({ ...point, bytes }));
      fixture.receive(leader, { ...checkpoint, ranges });
      expect(fixture.sent()).toEqual([]);
      expect(fixture.events).toEqual(["a checkpoint range has an invalid size"]);
    }
  });

  it("ends with the leader's log or falls back to the leader, whatever providers do", {
    tags: "slow",
  }, () => {
    const behaviours = [
      "answer",
      "lie",
      "part",
      "none",
      "disconnect",
      "reconnect",
      "wait",
    ] as const;
    const step = fc.record({
      provider: fc.constantFrom(one, two, three),
      behaviour: fc.constantFrom(...behaviours),
      twice: fc.boolean(),
    });
    fc.assert(
      fc.property(
        fc.array(step, { maxLength: 60 }),
        fc.integer({ min: 1, max: 12 }),
        (all, each) => {
          const fetcher = new Fetcher(log, each, [one, two, three]);
          const open = new Map<string, [number, number]>();
          let ended: string | undefined;
          const note = (): void => {
            for (const line of fetcher.requests()) {
              const [, who, first, last] = /^(\w+) (\d+)-(\d+)$/.exec(line) ?? [];
              if (who === undefined) ended = line;
              else open.set(`${who}#1`, [Number(first), Number(last)]);
            }
          };
          note();
          for (const { provider, behaviour, twice } of all) {
            const range = open.get(provider);
            if (behaviour === "wait") fetcher.advance(lateMs / 2);
            if (behaviour === "disconnect" || behaviour === "reconnect")
              fetcher.bond(provider, behaviour === "reconnect");
            for (let times = range ? (twice ? 2 : 1) : 0; times > 0 && range; times--) {
              const [first] = range;
              if (behaviour === "answer") fetcher.answer(provider, range);
              if (behaviour === "lie") fetcher.answer(provider, range, otherData);
              if (behaviour === "part") fetcher.answer(provider, [first, first]);
              if (behaviour === "none") fetcher.answer(provider, [first, first - 1]);
            }
            note();
          }
          for (let waits = 0; waits < 60 && ended === undefined; waits++) {
            fetcher.advance(lateMs / 2);
            note();
          }
          const isWhole = ended === "has 13";
          expect(isWhole || ended === "has 1").toBe(true);
          expect(fetcher.node.entries(2, 20)).toEqual(isWhole ? log.slice(1) : []);
        },
      ),
      { numRuns: 300 },
    );
  });
});
