import {
  type Clock,
  type GroupId,
  type PeerId,
  seededRandom,
  silentLogger,
  type Timer,
} from "@mosaik/primitives";
import { frameHeaderBytes } from "@mosaik/transport/internal";
import { describe, expect, it } from "vitest";
import { decodeFrame } from "../peers/frames.ts";
import { raftLimits } from "../raft/limits.ts";
import { noData } from "../raft/log.ts";
import { configuration, type InstanceId, memberId } from "../raft/membership.ts";
import type { Append, Message } from "../raft/messages.ts";
import type { Input } from "../raft/node.ts";
import { RaftNode } from "../raft/node.ts";
import { memoryStorage } from "../storage/memory/index.ts";
import type { GroupLog, LogBatch } from "../storage/port.ts";
import { type DriverListener, Mailbox, RaftDriver } from "./raft-driver.ts";

const instance = "one" as InstanceId;
const [me, other] = [memberId("a", "1"), memberId("b", "1")];

/** A stopped clock. The test ends the turns of its event loop. */
class Turns implements Clock {
  ms = 0;
  firedTimers = 0;
  #soon: (() => void)[] = [];
  #timers: { readonly atMs: number; readonly run: () => void }[] = [];
  now = (): number => this.ms;
  monotonic = (): number => this.ms;
  after(ms: number, run: () => void): Timer {
    const timer = { atMs: this.ms + ms, run };
    this.#timers.push(timer);
    const cancel = (): void => {
      this.#timers = this.#timers.filter((one) => one !== timer);
    };
    return { cancel };
  }

  soon(run: () => void): void {
    this.#soon.push(run);
  }

  load<Module>(importing: Promise<Module>): Promise<Module> {
    return importing;
  }

  end(): void {
    const due = this.#soon;
    this.#soon = [];
    for (const run of due) run();
  }

  /** Advances the time with an idle event loop. */
  pass(ms: number): void {
    for (const until = this.ms + ms; this.ms < until; this.ms++) {
      this.#fire();
      this.end();
      this.end();
    }
  }

  /** Advances the time with a blocked event loop. */
  block(ms: number): void {
    this.ms += ms;
    this.#fire();
  }

  #fire(): void {
    const due = this.#timers.filter(({ atMs }) => atMs <= this.ms);
    this.#timers = this.#timers.filter(({ atMs }) => atMs > this.ms);
    this.firedTimers += due.length;
    for (const { run } of due) run();
  }
}

/** The driver of an elected leader with one other voter, which replies when the test says so. */
async function createLeader() {
  const clock = new Turns();
  const sent: Message[] = [];
  const frames: { frame: Uint8Array; written: (() => void) | undefined }[] = [];
  const nothing = (): void => {};
  const listener: DriverListener = {
    send: (_, frame, written) => {
      frames.push({ frame, written });
      const decoded = decodeFrame(frame.subarray(frameHeaderBytes));
      if (decoded?.kind === "raft") sent.push(decoded.message);
    },
    sendSnapshot: nothing,
    restore: nothing,
    apply: nothing,
    outcome: nothing,
    read: nothing,
    event: nothing,
    performed: nothing,
    broken: (error) => {
      throw error;
    },
    written: () => {},
    storageFailed: nothing,
  };
  const members = [me, other].map((id) => ({ id, kind: "data" as const, voting: true }));
  const genesis = { index: 1, term: 0, kind: "configuration" as const, data: noData };
  const node = new RaftNode({
    id: me,
    kind: "data",
    limits: raftLimits,
    random: seededRandom(1),
    stored: {
      hard: { instance, term: 1, vote: undefined, commit: 1 },
      snapshot: undefined,
      entries: [{ ...genesis, configuration: configuration(members) }],
    },
    freshInstance: "another" as InstanceId,
    nowMs: 0,
  });
  const log = await memoryStorage().open({
    group: "g" as GroupId,
    peer: "p" as PeerId,
    signature: "first",
    freshIncarnation: "1",
  });
  const batches: LogBatch[] = [];
  const storage: GroupLog = Object.assign(Object.create(log), {
    append: (batch: LogBatch) => {
      batches.push(batch);
      return log.append(batch);
    },
  });
  const driver = new RaftDriver({ node, storage, clock, log: silentLogger, listener });
  const settle = async (): Promise<void> => {
    for (let turn = 0; turn < 4; turn++) await new Promise((next) => setTimeout(next));
  };
  const receive = (message: Message): void =>
    driver.post({ kind: "received", from: other, message });
  const confirm = (index: number): void =>
    receive({
      kind: "append-reply",
      instance,
      term: 2,
      accepted: true,
      index,
      hintIndex: 0,
      hintTerm: 0,
    });
  driver.start();
  driver.post({ kind: "bond", member: other, memberKind: "data", up: true });
  clock.pass(raftLimits.maxElectionMs);
  for (const pre of [true, false]) {
    await settle();
    receive({ kind: "vote-reply", instance, term: 2, pre, granted: true, ballot: 2 });
  }
  await settle();
  const appends = (): Append[] => sent.splice(0).filter((message) => message.kind === "append");
  return { driver, clock, settle, receive, confirm, appends, batches, sent, frames };
}

const propose = (id: number): Input => ({
  kind: "propose",
  id,
  commands: [Uint8Array.of(id)],
});

it("a commit index is sent with the entries that follow in the same turn, not before them", async () => {
  const { driver, clock, settle, confirm, appends } = await createLeader();
  expect(appends().map(({ entries }) => entries.length)).toEqual([1]); // its own first entry
  confirm(2);
  driver.post(propose(1));
  clock.end();
  clock.end();
  await settle();
  const sent = appends();
  expect(sent.map(({ entries, commit }) => [entries.length, commit])).toEqual([[1, 2]]);
});

it("a commit index is sent alone if no entries follow", async () => {
  const { clock, confirm, appends } = await createLeader();
  appends();
  confirm(2);
  expect(appends()).toEqual([]);
  clock.end();
  clock.end();
  const sent = appends();
  expect(sent.map(({ entries, commit }) => [entries.length, commit])).toEqual([[0, 2]]);
  expect(sent.map(({ answered }) => answered)).toEqual([false]);
});

it("a commit index is not sent early because an earlier one was due", async () => {
  const { driver, clock, settle, confirm, appends } = await createLeader();
  driver.expedite(other);
  confirm(2);
  clock.end();
  driver.post(propose(1)); // takes the index along
  await settle();
  confirm(3);
  appends();
  clock.end(); // here the earlier one was due
  expect(appends()).toEqual([]);
  clock.end();
  expect(appends().map(({ entries, commit }) => [entries.length, commit])).toEqual([[0, 3]]);
});

it("the memory of an append is used again, but only after the link has written it", async () => {
  const { driver, settle, confirm, frames } = await createLeader();
  confirm(2);
  const append = async (id: number) => {
    driver.post({ kind: "propose", id, commands: [new Uint8Array(3_000).fill(id)] });
    const last = frames.at(-1);
    await settle();
    return last;
  };
  const first = await append(1);
  const second = await append(2);
  expect([first?.frame.at(-1), second?.frame.at(-1)]).toEqual([1, 2]);
  first?.written?.();
  const third = await append(3);
  expect(third?.frame.buffer).toBe(first?.frame.buffer);
  expect([second?.frame.at(-1), third?.frame.at(-1)]).toEqual([2, 3]);
});

it("a leader writes in the background, so that it can receive messages meanwhile", async () => {
  const { driver, settle, batches } = await createLeader();
  const before = batches.length;
  driver.post(propose(1));
  await settle();
  const writes = batches.map(({ entries, inBackground }) => [entries.length > 0, inBackground]);
  expect(writes[0]).toEqual([false, false]); // its vote, as a candidate
  expect(writes.slice(before)).toEqual([[true, true]]);
});

it("a leader stays leader after its event loop was blocked and sends heartbeats at once, but resigns without replies", async () => {
  const { driver, clock, sent } = await createLeader();
  clock.pass(raftLimits.heartbeatMs);
  sent.length = 0;
  clock.block(10 * raftLimits.maxElectionMs);
  expect(driver.status.role).toBe("leader");
  expect(sent.map(({ kind }) => kind)).toContain("heartbeat");
  clock.pass(raftLimits.maxElectionMs);
  expect(driver.status.role).not.toBe("leader");
});

it("a member whose event loop was blocked reads its leader's messages before it asks for votes", async () => {
  const { driver, clock, receive, sent } = await createLeader();
  receive({ kind: "heartbeat", instance, term: 3, commit: 1, round: 0 });
  await driver.idle;
  await driver.idle; // the new term may be in a second batch
  const { heartbeatMs, minElectionMs, maxElectionMs } = raftLimits;
  for (let times = 0; times < 20; times++) {
    clock.pass(minElectionMs - heartbeatMs);
    sent.length = 0;
    clock.block(maxElectionMs);
    clock.pass(heartbeatMs / 2);
    receive({ kind: "heartbeat", instance, term: 3, commit: 1, round: 0 });
    expect(driver.leader).toBe(other);
    expect(sent.map(({ kind }) => kind)).not.toContain("vote-request");
  }
  clock.pass(4 * maxElectionMs);
  expect(sent.map(({ kind }) => kind)).toContain("vote-request");
});

it("an idle leader wakes only to send heartbeats, and a follower only to receive them", async () => {
  const { clock, receive } = await createLeader();
  const timersDuringTwenty = (message: Message): number => {
    clock.firedTimers = 0;
    for (let times = 0; times < 20; times++) {
      receive(message);
      clock.pass(raftLimits.heartbeatMs);
    }
    return clock.firedTimers;
  };
  expect(
    timersDuringTwenty({ kind: "heartbeat-reply", instance, term: 2, round: 0, isSlow: false }),
  ).toBeLessThanOrEqual(20);
  expect(timersDuringTwenty({ kind: "heartbeat", instance, term: 3, commit: 1, round: 0 })).toBe(0);
});

describe("Mailbox", () => {
  it("handles a message at once", () => {
    const seen: number[] = [];
    const mailbox = new Mailbox<number>((message) => void seen.push(message));
    mailbox.post(1);
    expect(seen).toEqual([1]);
  });

  it("lets what is posted while it handles wait for its turn, in order", () => {
    const seen: string[] = [];
    const mailbox = new Mailbox<number>((message) => {
      seen.push(`begin ${message}`);
      if (message === 1) {
        mailbox.post(2);
        mailbox.post(3);
      }
      seen.push(`end ${message}`);
    });
    mailbox.post(1);
    expect(seen).toEqual(["begin 1", "end 1", "begin 2", "end 2", "begin 3", "end 3"]);
  });

  it("takes a long burst without nesting calls", () => {
    let handled = 0;
    const mailbox = new Mailbox<number>((message) => {
      handled++;
      if (message > 0) mailbox.post(message - 1);
    });
    mailbox.post(100_000);
    expect(handled).toBe(100_001);
  });

  it("drops what waits and takes no more once closed", () => {
    const seen: number[] = [];
    const mailbox = new Mailbox<number>((message) => {
      seen.push(message);
      mailbox.post(message + 1);
      mailbox.close();
    });
    mailbox.post(1);
    mailbox.post(9);
    expect(seen).toEqual([1]);
    expect(mailbox.closed).toBe(true);
  });

  it("closes where its handler throws: the error goes to the poster, what waits is dropped", () => {
    const seen: number[] = [];
    const mailbox = new Mailbox<number>((message) => {
      seen.push(message);
      if (message === 1) {
        mailbox.post(2);
        throw new Error("half done");
      }
    });
    expect(() => mailbox.post(1)).toThrow("half done");
    expect(mailbox.closed).toBe(true);
    mailbox.post(3);
    expect(seen).toEqual([1]);
  });
});

it.each(["before", "after"])(
  "a successor learns the commit index first, if the transfer begins %s the last commit",
  async (when) => {
    const { driver, clock, settle, confirm, sent } = await createLeader();
    confirm(2);
    driver.post(propose(1));
    clock.pass(10);
    await settle();
    if (when === "before") driver.post({ kind: "transfer", to: other });
    confirm(3);
    await settle();
    if (when === "after") driver.post({ kind: "transfer", to: other });
    clock.pass(10);
    await settle();
    const request = sent.findIndex(({ kind }) => kind === "timeout-now");
    expect(sent[request - 1]).toMatchObject({ commit: 3 });
  },
);
