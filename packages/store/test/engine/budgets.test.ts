/** @module-tag slow */

import { type Random, seededRandom } from "@mosaik/primitives";
import {
  ByteReader,
  concatBytes,
  LayoutError,
  layout,
  randomInteger,
} from "@mosaik/primitives/internal";
import { beforeAll, describe, expect, test } from "vitest";
import {
  insertListItems,
  swapListItems,
  truncateList,
} from "../../src/collections/list/operations.ts";
import { addEntries, deleteEntries, setEntries } from "../../src/collections/map/operations.ts";
import {
  deleteRankedItems,
  deleteRankedRange,
  itemPrefix,
  putRankedItems,
} from "../../src/collections/priority-queue/operations.ts";
import {
  budgets,
  costs,
  largeValueBytes,
  listStepsMax,
  pageEntriesMax,
  replacedBytesMax,
  writeBytesMax,
} from "../../src/config.ts";
import { boundOf } from "../../src/engine/bounds.ts";
import { commonOperations, createCollection } from "../../src/engine/common-operations.ts";
import { encodeKey } from "../../src/engine/encoding/key-format.ts";
import { type Engine, memoryEngine } from "../../src/engine/engine.ts";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { joinParts, splitParts } from "../../src/engine/frames.ts";
import {
  grantLease,
  leasePrefix,
  leasesCollection,
  termsPrefix,
} from "../../src/engine/lock/lease-operations.ts";
import { claimLock, locksCollection } from "../../src/engine/lock/operations.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import {
  type AnyOperation,
  call,
  checkInput,
  type EngineCall,
  type EngineRef,
} from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { decodeFailure, encodeRead, encodeWrite } from "../../src/engine/requests.ts";
import { type Entry, type Key, LazyEntry, leadingNumber, take } from "../../src/engine/table.ts";
// These tests measure work at the engine, below the tables that charge for it, so they notice work that is not charged.
import { itemLimits } from "../../src/items/limits.ts";
import { queueLimits } from "../../src/jobs/queue/operations/limits.ts";
import { jobLayout, readJobRecord } from "../../src/jobs/queue/operations/records/job-record.ts";
import { readQueueHead } from "../../src/jobs/queue/operations/records/queue-head.ts";
import { outputKey, queueKeys } from "../../src/jobs/queue/operations/records/queue-keys.ts";
import { addManyJobs } from "../../src/jobs/queue/operations/transitions/adding.ts";
import { cancelJobs, removeJobs } from "../../src/jobs/queue/operations/transitions/managing.ts";
import { storeSchedule } from "../../src/jobs/schedule/operations.ts";
import { reportRuns } from "../../src/jobs/worker/operations.ts";
import { startChild } from "../../src/jobs/workflow/operations/family-operations.ts";
import { blockLayout } from "../../src/replay/event-log/operations/blocks.ts";
import { logLimits } from "../../src/replay/event-log/operations/limits.ts";
import { blocksFrom } from "../../src/replay/event-log/operations/log-layout.ts";
import { appendEvents } from "../../src/replay/event-log/operations/log-operations.ts";
import { recordRound } from "../../src/replay/event-log/operations/record-operations.ts";
import { builtInKinds } from "../../src/server/kinds.ts";
import { repairRecord } from "../../src/server/names/operations.ts";

const registry = new Registry(builtInKinds);
const peer = "ab".repeat(32);
const small = new Uint8Array(8);
/** The memory engine does not copy it, so all large entries share it. */
const largest = new Uint8Array(writeBytesMax - 1_024);
const lifetime = "forever";
const keysOfPage = (page: number) =>
  Array.from({ length: pageEntriesMax }, (_, at) => encodeKey(`${page}/${at}`));
const keys = keysOfPage(0);
const ids = keys.slice(0, queueLimits.batchJobs);
/** The record of a job is as large as it can be with the longest error, of three bytes for each character. */
const error = "€".repeat(queueLimits.errorLength);
const batchOfRecordsBytes = ids.length * (3 * error.length + largeValueBytes);
const of = (kind: string): EngineRef => ({ name: "subject", kind, codec: "raw" });
const holder = `${leasePrefix(peer)}run/`;
/** All leases wait for one lock, which is named after their holder. */
const leaseTerms = { collection: locksCollection, key: holder, leaseMs: 10_000, isExclusive: true };
const nameOf = (key: Key) => key.replace(/\W/g, "_");
const leaseOf = (key: Key) => termsPrefix(holder, leaseTerms) + nameOf(key);
const leaseKinds = ["lease", "holder", "lock"];

/** A machine with one collection of many entries, of which those with `keys` are as large as they can be. */
class Subject {
  /** What the last request has asked of the engine. */
  used = { records: 0, bytes: 0 };
  readonly stamp = { now: 1_000, wallMs: 1_000 };
  readonly machine = new KeyspaceMachine(this.#countingEngine(), registry, {
    changed: () => {},
    settled: () => {},
    failed: () => {},
  });
  #sequence = 0;

  constructor(collection: EngineRef, pages = 1) {
    const predecessor = { version: 0, longestLeaseMs: 0, longLocks: [] };
    const capacity = { peer, bytes: 2 ** 40 };
    this.machine.apply({
      kind: "begin",
      ...this.stamp,
      instance: "first",
      after: 0,
      predecessor,
      capacity,
      overheadBytes: 64,
    });
    for (let page = 0; page < pages; page++)
      expect(this.write(encodeWrite(fill(collection, keysOfPage(page))))).toBe("ok");
    if (registry.kindOf(collection).ownCollections === undefined) this.enlarge(collection);
  }

  enlarge(collection: EngineRef): void {
    const { store, head } = this.machine;
    for (const [key, value] of this.#largeEntries(collection))
      store.put(store.create(collection), key, { value, version: head.version, expiresAt: 0 });
    store.commit();
  }

  /** Returns the code of the error, or `ok`. */
  write(bytes: Uint8Array): string {
    const { epoch, version: sentAfterVersion } = this.machine.head;
    const order = { settled: this.#sequence, sequence: ++this.#sequence, epoch, sentAfterVersion };
    const frame = {
      session: small,
      ...order,
      placedAfter: sentAfterVersion,
      writes: joinParts([bytes]),
    };
    this.used = { records: 0, bytes: 0 };
    const result = this.machine.apply({ kind: "frame", ...this.stamp, peer, frame });
    if (typeof result === "string") return result;
    return splitParts(result.outcomes).map(decodeFailure)[0]?.code ?? "ok";
  }

  /** Runs calls as one write, which a surplus byte at its end undoes. */
  rehearse(calls: readonly EngineCall[]): Subject["used"] {
    this.write(concatBytes(encodeWrite(calls), Uint8Array.of(0)));
    return this.used;
  }

  #largeEntries(collection: EngineRef): [Key, Uint8Array][] {
    const table = this.machine.view(collection);
    const output = new Uint8Array(queueLimits.outputBytes);
    switch (collection.kind) {
      case "list":
        return take(table, {}, keys.length).map(([key]) => [key, largest]);
      case "priority-queue":
        return keys.map((key) => [itemPrefix + key, largest]);
      case "queue":
        return ids.flatMap((id): [Key, Uint8Array][] => {
          const job = readJobRecord(table, id) ?? expect.unreachable();
          const record = layout.encode(jobLayout, { ...job, error, output: "separate" });
          return [
            [queueKeys.job + id, record],
            [outputKey(id), output],
          ];
        });
      case "event-log": {
        const events = [{ value: new Uint8Array(itemLimits.valueBytes) }];
        return take(table, blocksFrom(0), ids.length).map(([key], firstOffset) => [
          key,
          layout.encode(blockLayout, { atMs: this.stamp.now, firstOffset, events }),
        ]);
      }
      default:
        return keys.map((key) => [key, largest]);
    }
  }

  #countingEngine(): Engine {
    const engine = memoryEngine();
    const originals = new WeakMap<Entry, Entry>();
    const count = <Found extends Entry | undefined>(entry: Found): Found | Entry => {
      this.used.records++;
      if (entry === undefined || entry.value.length <= largeValueBytes) return entry;
      const lazy = new LazyEntry(entry, entry.value.length, leadingNumber(entry), () => {
        this.used.bytes += entry.value.length;
        return entry.value;
      });
      originals.set(lazy, entry);
      return lazy;
    };
    return {
      ...engine,
      get: (key) => count(engine.get(key)),
      delete: (key) => count(engine.delete(key)),
      set: (key, entry) => count(engine.set(key, originals.get(entry) ?? entry)),
      *scan(range, prefix) {
        for (const [key, entry] of engine.scan(range, prefix)) yield [key, count(entry)];
      },
    };
  }
}

function fill(collection: EngineRef, page: readonly Key[]): EngineCall[] {
  if (leaseKinds.includes(collection.kind))
    return page.map(leaseOf).flatMap((id) => [
      call(leasesCollection, grantLease, { ...leaseTerms, id, seen: 0 }),
      call(locksCollection, claimLock, {
        name: holder,
        lease: id,
        mayWait: true,
        standing: "in-order",
      }),
    ]);
  switch (collection.kind) {
    case "inventory":
      return page.map((key) =>
        call({ ...of("queue"), name: `subject${nameOf(key)}` }, createCollection, null),
      );
    case "move":
      return page.map((key) =>
        call({ ...of("queue"), name: `subject#${nameOf(key)}` }, createCollection, null),
      );
    case "names":
      return page.map((key) => {
        const subject = { sort: "collection", name: nameOf(key) } as const;
        return call(collection, repairRecord, { subject, space: "events", after: 2 ** 52 });
      });
    case "tools":
      return fill(locksCollection, page); // It has no entries of its own, and its longest read lists the locks.
    case "schedule":
      return page.map((key) =>
        call(collection, storeSchedule, {
          terms: { name: nameOf(key), times: 1_000, timeZone: "UTC", missed: "once" },
          job: { queue: of("queue"), value: small, priority: 0, overlap: "skip" },
          known: null,
        }),
      );
    case "list":
      return [
        call(collection, insertListItems, { index: null, values: page.map(() => small), lifetime }),
      ];
    case "priority-queue": {
      const items = page.map((key) => [0, key, small] as const);
      return [call(collection, putRankedItems, { items, lifetime, ifAbsent: false })];
    }
    case "queue":
      return [
        call(
          collection,
          addManyJobs,
          page.slice(0, ids.length).map((id) => ({ id, value: small })),
        ),
      ];
    case "event-log":
      return page.map(() => call(collection, appendEvents, [{ value: small }]));
    default:
      return page.map((key) => call(collection, putEntry, { key, value: small }));
  }
}

/** Makes up whatever a layout reads: full lists, the keys of the large entries, and indexes far from both ends. */
class GreedyReader extends ByteReader {
  readonly #random: Random;
  readonly #stored: readonly Key[];
  #keys = 0;
  #lists = 0;

  constructor(seed: number, stored: readonly Key[]) {
    super(small);
    this.#stored = stored;
    this.#random = seededRandom(seed);
  }

  override oneOf<Value>(values: readonly Value[]): Value {
    return values[randomInteger(this.#random, 0, values.length - 1)] as Value;
  }
  // Among hundreds of items with random optional fields, one would always be invalid.
  override flag = () => this.#keys < 3 && this.oneOf([false, true]);
  override varint = () => (this.#lists > 0 ? 1 : this.oneOf([1, 1, pageEntriesMax]));
  override position = () => 1;
  override f64 = () => this.oneOf([0, 1, listStepsMax / 2]);
  override raw = () => small;
  override utf8 = () => "subject";
  override latin1 = () => this.#stored[this.#keys++ % this.#stored.length] ?? "";
  // Lists within lists would not fit into a request.
  override count = (_: number, max: number) =>
    ++this.#lists > 3 ? 0 : Math.min(max, pageEntriesMax);
}

function inputsOf(operation: AnyOperation, kind: string): unknown[] {
  // A made-up collection is never a queue with valid bounds, and this input has no list to fill.
  if (operation === startChild) {
    const [id = "", child = ""] = keys;
    const job = { id: child, value: small };
    return [checkInput(startChild, { id, token: 1, name: child, queue: of("queue"), job })];
  }
  // The series of a made-up round name runs that it does not have.
  if (operation === recordRound) {
    const runs = keys.slice(0, logLimits.roundRuns).map((_, at) => ({ name: `r${at}`, lacks: [] }));
    const events = new Array(logLimits.roundEvents / runs.length).fill({ value: small });
    const series = runs.map((_, run) => ({ run, sequence: 0, events }));
    return [checkInput(recordRound, { stream: "a", slot: 0, number: 0, others: [], runs, series })];
  }
  const leases = [holder, ...keys.map(leaseOf)];
  const inputs: unknown[] = [];
  for (let seed = 1; seed < 2_000 && inputs.length < 4; seed++) {
    // Some operations on leases begin with a holder, and others with a lease.
    const stored = leaseKinds.includes(kind) ? leases.slice(inputs.length % 2) : keys;
    try {
      inputs.push(checkInput(operation, operation.input.read(new GreedyReader(seed, stored))));
    } catch (error) {
      if (!(error instanceof LayoutError)) throw error;
    }
  }
  return inputs;
}

describe.each(builtInKinds)("on the largest $name", (kind) => {
  const collection = kind.ownCollections?.[0] ?? of(kind.name);
  let subject: Subject;
  beforeAll(() => {
    subject = new Subject(collection, listStepsMax / pageEntriesMax);
  }, 120_000);

  test.each([...commonOperations, ...kind.operations])(
    "$name keeps the budget, however often a request repeats it",
    (operation) => {
      const trials = inputsOf(operation, kind.name).map((input) => {
        const one = { collection, operation, input };
        const { records, bytes } = subject.rehearse([one]);
        return { one, cost: records + bytes / costs.bytesPerUnit };
      });
      const { one } =
        trials.sort((a, b) => b.cost - a.cost)[0] ?? expect.unreachable("no input fits");
      // The last call of a queue runs to its end, and may read the record of each job in its batch twice.
      const lastCallBytes = kind.boundsOwnWork ? 2 * batchOfRecordsBytes : 0;
      const expectWithinBudget = () => {
        expect(subject.used.records).toBeLessThan(budgets.request + pageEntriesMax);
        expect(subject.used.bytes).toBeLessThan(
          budgets.request * costs.bytesPerUnit + lastCallBytes,
        );
      };
      subject.rehearse(new Array(Math.ceil(writeBytesMax / encodeWrite([one]).length)).fill(one));
      expectWithinBudget();
      subject.used = { records: 0, bytes: 0 };
      subject.machine.read(encodeRead(one, undefined), subject.stamp.now, {
        peer,
        check: undefined,
      });
      expectWithinBudget();
    },
  );
});

const entries = keys.map((key) => [key, small] as const);
test.each<EngineCall>([
  call(of("map"), setEntries, { entries, lifetime: "keep" }),
  call(of("map"), addEntries, { entries, lifetime }),
  call(of("map"), deleteEntries, keys),
  call(of("list"), truncateList, 0),
  ...fill(of("priority-queue"), keys),
  call(of("priority-queue"), deleteRankedItems, keys),
  call(of("priority-queue"), deleteRankedRange, {}),
])("$operation.name handles a thousand of the largest values, and loads only a few", (bulk) => {
  const subject = new Subject(bulk.collection);
  expect(subject.write(encodeWrite([bulk]))).toBe("ok");
  expect(subject.used.bytes).toBeLessThan(replacedBytesMax + writeBytesMax);
});

test("the two longest walks through a list fit into one write", () => {
  const subject = new Subject(of("list"), 41);
  expect(
    subject.write(encodeWrite([call(of("list"), swapListItems, [listStepsMax, -listStepsMax])])),
  ).toBe("ok");
});

test("the largest transaction of plain writes fits", () => {
  const put = (at: number) =>
    call(of("map"), putEntry, { key: encodeKey(`${at}`), value: Uint8Array.of(1), ttlMs: 1 });
  const length = writeBytesMax / encodeWrite([put(9_999)]).length;
  expect(
    new Subject(of("map")).write(encodeWrite(Array.from({ length }, (_, at) => put(at)))),
  ).toBe("ok");
});

test.each<EngineCall>([
  call(of("queue"), cancelJobs, { ids }),
  call(of("queue"), removeJobs, { ids }),
  call(of("queue"), reportRuns, {
    worker: 1,
    state: {
      slots: 1,
      stuck: 0,
      longStuck: 0,
      startWithinMs: 1_000,
      quantumJobs: 1,
      receivedToken: 0,
    },
    reports: ids.map((id) => ({ kind: "completed" as const, id, token: 1, output: null })),
    started: [],
    steps: [],
  }),
])("$operation.name handles a batch of the largest jobs, and loads only a few outputs", (batch) => {
  const subject = new Subject(of("queue"));
  expect(subject.write(encodeWrite([batch]))).toBe("ok");
  expect(subject.used.bytes).toBeLessThan(batchOfRecordsBytes + replacedBytesMax + writeBytesMax);
});

test("the timer of a queue removes large jobs a few at a time, until all are gone", () => {
  const subject = new Subject(of("queue"));
  const { machine, stamp } = subject;
  expect(subject.write(encodeWrite([call(of("queue"), cancelJobs, { ids })]))).toBe("ok");
  subject.enlarge(of("queue"));
  stamp.now += boundOf("queue", undefined, "retain.forMs");
  for (; machine.store.nextExpiry <= stamp.now; stamp.now++) {
    subject.used.bytes = 0;
    machine.apply({ kind: "tick", ...stamp, writes: [] });
    expect(subject.used.bytes).toBeLessThan(3 * replacedBytesMax);
  }
  expect(readQueueHead(machine.view(of("queue"))).counts.cancelled).toBe(0);
});
