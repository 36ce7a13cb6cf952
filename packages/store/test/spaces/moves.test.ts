import { describe, expect, test } from "vitest";
import { moveLimits, scheduleBatch } from "../../src/config.ts";
import { createCollection, exists } from "../../src/engine/common-operations.ts";
import { memoryEngine } from "../../src/engine/engine.ts";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { joinParts, splitParts } from "../../src/engine/frames.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import {
  call,
  type EngineCall,
  type EngineRef,
  type Operation,
  type WriteLimits,
} from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { decodeFailure, encodeWrite } from "../../src/engine/requests.ts";
import { needsOfCall, needToOperate } from "../../src/engine/rights.ts";
import { furtherAffinities } from "../../src/engine/spaces/moves.ts";
import { storeSchedule } from "../../src/jobs/schedule/operations.ts";
import { schedulesCollection } from "../../src/jobs/schedule/record-operations.ts";
import { builtInKinds } from "../../src/server/kinds.ts";
import { moveKind, receiveCollection } from "../../src/server/mover/copy-operations.ts";
import {
  beginSeek,
  commitMove,
  expectSet,
  forgetSet,
  freezeSet,
  getMoveState,
  movesCollection,
  stopLeases,
} from "../../src/server/mover/operations.ts";

const peer = "ab".repeat(32);
const stamp = { now: 1_000, wallMs: 1_000 };
const value = Uint8Array.of(1);
const map = (name: string): EngineRef => ({ name, kind: "map", codec: "raw" });
const queue = (name: string): EngineRef => ({ name, kind: "queue", codec: "raw" });
const put = (name: string) => call(map(name), putEntry, { key: "a", value });
const route = (...collections: string[]) => ({
  from: "default",
  to: "events",
  set: { collections, locks: [], elections: [], schedules: [] },
});

/** The state machine of one space, and one client. */
class Space {
  readonly machine = new KeyspaceMachine(memoryEngine(), new Registry(builtInKinds), {
    changed: () => {},
    settled: () => {},
    failed: (error) => expect.unreachable(String(error)),
  });
  limits: WriteLimits | undefined;
  #sequence = 0;

  constructor() {
    this.machine.apply({
      kind: "begin",
      ...stamp,
      instance: "first",
      after: 0,
      predecessor: { version: 0, longestLeaseMs: 0, longLocks: [] },
      capacity: { peer, bytes: 2 ** 30 },
      overheadBytes: 64,
    });
  }

  /** @throws the refusal of the write. */
  write(calls: readonly EngineCall[]): void {
    const { epoch, version } = this.machine.head;
    const frame = {
      session: new Uint8Array(8),
      settled: this.#sequence,
      sequence: ++this.#sequence,
      epoch,
      sentAfterVersion: version,
      placedAfter: version,
      writes: joinParts([encodeWrite(calls)]),
    };
    const { limits } = this;
    const result = this.machine.apply({ kind: "frame", ...stamp, peer, frame, limits });
    if (typeof result === "string") throw new Error(`the frame was ${result}`);
    const [failure] = splitParts(result.outcomes).map(decodeFailure);
    if (failure !== undefined) throw failure;
  }

  step<Input>(operation: Operation<Input, unknown>, input: NoInfer<Input>): void {
    this.write([call(movesCollection, operation, input)]);
  }

  /** Freezes some collections, and returns the id of their move. */
  freeze(...names: string[]): number {
    const { head } = this.machine;
    this.step(beginSeek, { ...route(...names), after: head.version });
    const id = head.version;
    this.step(stopLeases, id);
    this.step(freezeSet, { id, after: head.version });
    return id;
  }

  affinitiesOf(name: string): readonly string[] | undefined {
    return this.machine.store.inventory.peek(name)?.affinities;
  }
}

test("only an operator may use the operations of moves, except the one that shows the move", () => {
  const registry = new Registry(builtInKinds);
  for (const operation of moveKind.operations.filter((one) => one !== getMoveState)) {
    const one = { collection: movesCollection, operation, input: null };
    expect(needsOfCall(one, registry), operation.name).toEqual([needToOperate]);
  }
});

describe("affinities", () => {
  test("join all collections of a write, even if the first does not exist", () => {
    const space = new Space();
    space.write([call(map("absent"), exists, null), put("a"), put("b")]);
    expect([space.affinitiesOf("a"), space.affinitiesOf("b")]).toEqual([
      ["absent", "b"],
      ["absent", "a"],
    ]);
  });

  test("end with a mark once there is no room for more", () => {
    const space = new Space();
    const days = Array.from({ length: moveLimits.affinities + 2 }, (_, at) => `day-${at}`);
    for (const day of days) space.write([put("a"), put(day)]);
    expect(space.affinitiesOf("a")).toEqual([...days.slice(0, -2), furtherAffinities]);
  });

  test("do not come from moving two queues together", () => {
    const space = new Space();
    for (const name of ["a", "b"]) space.write([call(queue(name), createCollection, null)]);
    space.freeze("a", "b");
    expect([space.affinitiesOf("a"), space.affinitiesOf("b")]).toEqual([[], []]);
  });
});

test("the source can forget the largest set of queues with schedules", { tags: "slow" }, () => {
  const space = new Space();
  const names = Array.from({ length: moveLimits.names }, (_, at) => `q${at}`);
  for (const name of names) {
    const job = { queue: queue(name), value, priority: 0, overlap: "skip" } as const;
    space.write(
      Array.from({ length: scheduleBatch.count }, (_, at) =>
        call(schedulesCollection, storeSchedule, {
          terms: { name: `s${at}`, times: 1_000, timeZone: "UTC", missed: "once" },
          job,
          known: null,
        }),
      ),
    );
  }
  const id = space.freeze(...names);
  space.step(commitMove, id);
  space.step(forgetSet, id);
  expect(space.machine.store.inventory.totals.collections).toBe(0);
});

describe("the target", () => {
  const move = { ...route("mails"), id: 1, frozenAt: 2, level: 1 };

  test("refuses a set of which it has a companion, which the copy would mix with the source's", () => {
    const space = new Space();
    space.write([put("mails##receipts")]);
    expect(() => space.step(expectSet, { ...move, level: 2 })).toThrow("is still at level 1");
    expect(() => space.step(expectSet, move)).toThrow("exists in both spaces");
  });

  test("charges a collection to its creator, and not to the operator", () => {
    const space = new Space();
    space.limits = { quotaBytes: 1_000_000 };
    space.step(expectSet, move);
    const creator = "cd".repeat(32);
    const collection = {
      ...map("mails"),
      entries: 0,
      bytes: 0,
      configured: [],
      affinities: [],
      payer: creator,
    };
    space.step(receiveCollection, { id: move.id, collection });
    const { accounts } = space.machine.store;
    expect([peer, creator].map((one) => accounts.balanceOf(one).records > 0)).toEqual([
      false,
      true,
    ]);
  });
});
