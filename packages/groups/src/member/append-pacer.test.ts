import type { Clock } from "@mosaik/primitives";
import { expect, it } from "vitest";
import {
  appendHoldMs,
  batchHoldMs,
  followerRaceMs,
  heldAppendBytesMax,
  heldEntriesMax,
} from "../config.ts";
import { raftLimits } from "../raft/limits.ts";
import { configuration, type InstanceId, memberId } from "../raft/membership.ts";
import { AppendPacer } from "./append-pacer.ts";

const [leader, slow, fast] = [memberId("a", "1"), memberId("b", "1"), memberId("c", "1")];
const envelope = { kind: "append", instance: "one" as InstanceId, term: 1, prevTerm: 1 } as const;

/** A pacer whose followers have both confirmed entry 1. `sent` has the positions of each later append. */
function createPacer() {
  const timers = new Set<{ atMs: number; run: () => void }>();
  const timer = {
    nowMs: 0,
    pass: (ms: number): void => {
      timer.nowMs += ms;
      for (const one of timers) if (one.atMs <= timer.nowMs && timers.delete(one)) one.run();
    },
  };
  const clock: Clock = {
    now: () => timer.nowMs,
    monotonic: () => timer.nowMs,
    soon: (run) => run(),
    load: (importing) => importing,
    after: (ms, run) => {
      const one = { atMs: timer.nowMs + ms, run };
      timers.add(one);
      return { cancel: () => void timers.delete(one) };
    },
  };
  const members = [leader, slow, fast].map((id) => ({ id, kind: "data" as const, voting: true }));
  const status = { leader, limits: raftLimits, configuration: configuration(members) };
  const log = { commit: 0, lastIndex: 0 };
  const sent = { slow: [] as number[][], fast: [] as number[][] };
  const pacer = new AppendPacer(clock, { ...status, ...log }, (to, { prevIndex, entries }) => {
    if (prevIndex + entries.length > 1)
      sent[to === slow ? "slow" : "fast"].push(entries.map(({ index }) => index));
  });
  const append = (index: number, bytes = 1): void => {
    const data = new Uint8Array(bytes);
    const entries = [{ index, term: 1, kind: "command" as const, data, configuration: undefined }];
    log.lastIndex = index;
    pacer.advanced(log);
    const { commit } = log;
    for (const to of [slow, fast])
      pacer.send(to, { ...envelope, prevIndex: index - 1, commit, answered: true, entries });
  };
  const commit = (index: number, members = [fast]): void => {
    log.commit = index;
    pacer.advanced(log);
    for (const to of members)
      pacer.send(to, {
        ...envelope,
        prevIndex: index,
        commit: index,
        answered: false,
        entries: [],
      });
  };
  append(1);
  commit(1, [slow, fast]);
  for (const member of [fast, slow]) pacer.confirmed(member, 1);
  return { pacer, timer, sent, append, commit };
}

it("the faster follower gets each entry at once, and the other gets them together", () => {
  const { timer, sent, append } = createPacer();
  append(2);
  append(3);
  expect(sent).toEqual({ fast: [[2], [3]], slow: [] });
  timer.pass(appendHoldMs);
  expect(sent.slow).toEqual([[2, 3]]);
});

it("a follower takes the place of a faster one that has stalled", () => {
  const { pacer, timer, sent, append } = createPacer();
  append(2);
  timer.pass(appendHoldMs);
  pacer.confirmed(slow, 2);
  append(3);
  append(4);
  expect(sent).toEqual({ fast: [[2], [3]], slow: [[2], [3], [4]] });
});

it("all followers get an entry at once from time to time", () => {
  const { timer, sent, append } = createPacer();
  while (timer.nowMs < followerRaceMs) append(++timer.nowMs + 1);
  expect(sent.slow.flat()).toEqual(sent.fast.flat());
});

it("a committed entry is held for longer than one that is not", () => {
  const { timer, sent, append, commit } = createPacer();
  append(2);
  commit(2);
  timer.pass(batchHoldMs - 1);
  expect(sent.slow).toEqual([]);
  timer.pass(1);
  expect(sent.slow).toEqual([[2]]);
});

it("no entry is held back while both commits and entries come slowly", () => {
  const { timer, sent, append, commit } = createPacer();
  append(2);
  timer.pass(appendHoldMs);
  commit(2);
  append(3);
  expect(sent.slow).toEqual([[2], [3]]);
});

it("nothing is held back from a follower whose callers wait", () => {
  const { pacer, sent, append } = createPacer();
  append(2);
  pacer.expedite(slow);
  append(3);
  expect(sent.slow).toEqual([[2], [3]]);
});

it("only a few small and consecutive entries are merged", () => {
  const { sent, append } = createPacer();
  append(2);
  append(2);
  append(3, heldAppendBytesMax);
  expect(sent.slow.splice(0)).toEqual([[2], [2], [3]]);
  for (let count = 0; count < heldEntriesMax; count++) append(4 + count);
  expect(sent.slow.map(({ length }) => length)).toEqual([heldEntriesMax]);
});

it("a commit index waits for entries, and goes alone if none follow", () => {
  const { timer, sent, append, commit } = createPacer();
  append(2);
  commit(2);
  append(3);
  commit(3);
  expect(sent.fast).toEqual([[2], [3]]);
  timer.pass(batchHoldMs);
  expect(sent.fast).toEqual([[2], [3], []]);
});
