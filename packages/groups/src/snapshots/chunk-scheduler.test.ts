import fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  snapshotChunksPerMember,
  snapshotChunkTimeoutMs,
  snapshotWindowChunks,
} from "../config.ts";
import { memberId } from "../raft/membership.ts";
import { ChunkScheduler } from "./chunk-scheduler.ts";

const [leader, one, two] = ["leader", "one", "two"].map((name) =>
  memberId("ab".repeat(32), name),
) as [ReturnType<typeof memberId>, ReturnType<typeof memberId>, ReturnType<typeof memberId>];
const bytesOf = (chunk: number): Uint8Array => Uint8Array.of(chunk);
const isGenuine = (chunk: number, bytes: Uint8Array): boolean => bytes[0] === chunk;

function plan(chunks: number, ...members: readonly ReturnType<typeof memberId>[]): ChunkScheduler {
  const made = new ChunkScheduler(chunks, leader, isGenuine);
  for (const id of members) made.addProvider(id);
  return made;
}

function deliverAll(fetching: ChunkScheduler): number {
  let count = 0;
  for (; fetching.next; count++) fetching.delivered();
  return count;
}

describe("the chunks of a snapshot", () => {
  it("are requested evenly from all members except the leader, a few at a time", () => {
    const requests = plan(100, leader, one, two).requests(0);
    expect(requests.map(({ chunk }) => chunk)).toEqual(requests.map((_, at) => at));
    for (const id of [one, two]) {
      expect(requests.filter(({ to }) => to === id)).toHaveLength(snapshotChunksPerMember);
    }
    expect(requests.some(({ to }) => to === leader)).toBe(false);
  });

  it("are requested from the leader if no other member has them, and later from the others again", () => {
    const first = snapshotChunksPerMember;
    const fetching = plan(first + 2, leader, one);
    fetching.requests(0);
    fetching.unavailable(one, 10);
    expect(fetching.requests(10)[0]).toEqual({ to: leader, chunk: 0 });
    for (let chunk = 0; chunk < first; chunk++)
      fetching.arrived(leader, chunk, bytesOf(chunk), 5_000);
    expect(fetching.requests(5_000)).toEqual([
      { to: one, chunk: first },
      { to: leader, chunk: first + 1 },
    ]);
    fetching.arrived(one, first, bytesOf(first), 5_001);
    fetching.removeProvider(leader, 5_001);
    expect(fetching.requests(5_001)).toEqual([{ to: one, chunk: first + 1 }]);
  });

  it("are requested from another member after a timeout, and accepted if they arrive later", () => {
    const fetching = plan(2, one, two);
    expect(fetching.requests(0)).toEqual([
      { to: one, chunk: 0 },
      { to: two, chunk: 1 },
    ]);
    fetching.arrived(two, 1, bytesOf(1), 3);
    expect(fetching.nextMs(3)).toBe(snapshotChunkTimeoutMs);
    expect(fetching.requests(snapshotChunkTimeoutMs)).toEqual([{ to: two, chunk: 0 }]);
    expect(fetching.arrived(one, 0, bytesOf(0), snapshotChunkTimeoutMs + 1)).toBe("taken");
    expect(deliverAll(fetching)).toBe(2);
    expect(fetching.isWhole).toBe(true);
  });

  it("do not count as progress if they were not requested or came already", () => {
    const fetching = plan(100, one, two);
    fetching.requests(0);
    const asked = fetching.arrived(one, 0, bytesOf(0), 1_000);
    expect(asked).toBe("taken");
    for (let ms = 2_000; ms < 1_000 + snapshotChunkTimeoutMs; ms += 1_000) {
      expect(fetching.arrived(one, ms % 2_000 ? 0 : 99, bytesOf(0), ms)).toBe("needless");
    }
    fetching.arrived(two, 1, bytesOf(1), 4_000);
    const again = fetching.requests(1_000 + snapshotChunkTimeoutMs);
    expect(again.some(({ to }) => to === one)).toBe(false);
    expect(again.some(({ chunk }) => chunk === 2)).toBe(true); // because it had been requested from "one"
  });

  it("that differ from the offer are discarded, and their sender is not asked again", () => {
    const fetching = plan(2, leader, one);
    fetching.requests(0);
    expect(fetching.arrived(one, 0, bytesOf(9), 1)).toBe("wrong");
    expect(fetching.next).toBeUndefined();
    fetching.addProvider(one);
    expect(fetching.requests(60_000).every(({ to }) => to === leader)).toBe(true);
  });

  it("are unavailable if the leader has none and no other member is asked", () => {
    const fetching = plan(2, leader, one);
    fetching.requests(0);
    fetching.removeProvider(one, 0);
    expect(fetching.isUnavailable).toBe(false);
    fetching.requests(1);
    fetching.unavailable(leader, 2);
    expect(fetching.requests(2)).toEqual([]);
    expect(fetching.isUnavailable).toBe(true);
  });

  it("are requested from the leader too if the others join and leave without sending any", () => {
    const fetching = plan(1, leader, one, two);
    for (const id of [one, two]) {
      expect(fetching.requests(0)).toEqual([{ to: id, chunk: 0 }]);
      fetching.removeProvider(id, 0);
      fetching.addProvider(id);
    }
    expect(fetching.requests(0)).toEqual([{ to: leader, chunk: 0 }]);
  });

  it("all arrive in order and within the window while one member is honest and others lie, stall, leave or join", {
    tags: "slow",
  }, () => {
    const act = fc.constantFrom("gives", "lies", "stalls", "has none", "goes", "comes");
    fc.assert(
      fc.property(fc.integer({ min: 0, max: 80 }), fc.array(act), (chunks, acts) => {
        const fetching = plan(chunks, leader, one, two);
        const asked = new Map<number, ReturnType<typeof memberId>>();
        const ask = (): void => {
          for (const { to, chunk } of fetching.requests(now)) {
            expect(chunk).toBeLessThan(handedOn + snapshotWindowChunks);
            asked.set(chunk, to);
          }
        };
        let handedOn = 0;
        let now = 0;
        for (let step = 0; !fetching.isWhole; step++) {
          expect(step).toBeLessThan(5_000);
          ask();
          const [chunk, to] = [...asked][step % Math.max(1, asked.size)] ?? [0, leader];
          const does = to === leader ? "gives" : (acts[step % acts.length] ?? "gives");
          asked.delete(chunk);
          if (does === "gives") fetching.arrived(to, chunk, bytesOf(chunk), now);
          else if (does === "lies") fetching.arrived(to, chunk, bytesOf(chunk + 1), now);
          else if (does === "has none") fetching.unavailable(to, now);
          else if (does === "goes") fetching.removeProvider(to, now);
          else if (does === "comes") fetching.addProvider(to);
          while (fetching.next) {
            expect(fetching.next).toEqual(bytesOf(handedOn));
            fetching.delivered();
            handedOn++;
          }
          ask();
          now = asked.size > 0 ? now + 1 : Math.min(fetching.nextMs(now), now + 1_000);
        }
        expect(handedOn).toBe(chunks);
      }),
    );
  });
});
