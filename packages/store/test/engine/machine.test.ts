import { MosaikError, seededRandom } from "@mosaik/primitives";
import {
  ByteReader,
  concatBytes,
  equalBytes,
  layout,
  randomInteger,
} from "@mosaik/primitives/internal";
import { describe, expect, test } from "vitest";
import { sessionsMax } from "../../../groups/src/config.ts";
import { expireEntry } from "../../src/collections/map/operations.ts";
import { cachedCollectionsMax } from "../../src/config.ts";
import {
  countEntries,
  dropCollection,
  getEntry,
  readPage,
} from "../../src/engine/common-operations.ts";
import { memoryEngine } from "../../src/engine/engine.ts";
import {
  clearEntries,
  deleteEntry,
  plainWrites,
  putEntry,
} from "../../src/engine/entry-operations.ts";
import type { WriteFrame } from "../../src/engine/frames.ts";
import { joinParts, splitParts } from "../../src/engine/frames.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import { call, defineWrite, type EngineCall, noInput } from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import {
  type AskedPoint,
  decodeFailure,
  decodeReadOutcome,
  encodeRead,
  encodeWrite,
  type ReadPoint,
  readCallCount,
  readTarget,
} from "../../src/engine/requests.ts";
import { LazyEntry } from "../../src/engine/table.ts";
import { builtInKinds } from "../../src/server/kinds.ts";

const reader = { peer: "", check: undefined };
const crash = defineWrite<null, void>({
  name: "crash",
  needs: "write",
  input: noInput,
  output: layout.nothing,
  run: (table) => {
    table.put("half", Uint8Array.of(1));
    throw new TypeError("a bug");
  },
});
const putView = defineWrite<null, void>({
  name: "put-view",
  needs: "write",
  input: noInput,
  output: layout.nothing,
  run: (table) => {
    table.put("view", new Uint8Array(1_000).subarray(1, 4));
  },
});
const registry = new Registry([
  ...builtInKinds,
  { name: "test", operations: [...plainWrites, crash, putView, expireEntry] },
]);
const prices = { name: "prices", kind: "test", codec: "raw" };
const stock = { ...prices, name: "stock" };
const put = (key: string, byte: number, ttlMs?: number, collection = prices) =>
  call(collection, putEntry, { key, value: Uint8Array.of(byte), ttlMs });

/** A machine with one client. */
class Subject {
  engine = memoryEngine();
  readonly failures: unknown[] = [];
  machine = this.#create();
  now = 1_000;
  peer = "ab".repeat(32);
  #sequence = 0;

  constructor() {
    this.begin("first");
  }

  begin(instance: string, predecessorVersion = 0): void {
    const predecessor = { version: predecessorVersion, longLocks: [], longestLeaseMs: 0 };
    this.machine.apply({
      kind: "begin",
      ...this.#stamp,
      instance,
      after: this.machine.head.epoch,
      predecessor,
      capacity: { peer: "", bytes: 2 ** 30 },
      overheadBytes: 64,
    });
  }

  frame(...writes: (readonly EngineCall[] | Uint8Array)[]): WriteFrame {
    const { epoch, version: sentAfterVersion } = this.machine.head;
    const sequence = this.#sequence + 1;
    this.#sequence += writes.length;
    const encoded = writes.map((write) =>
      write instanceof Uint8Array ? write : encodeWrite(write),
    );
    return {
      session: new Uint8Array(8),
      sequence,
      settled: sequence - 1,
      sentAfterVersion,
      placedAfter: sentAfterVersion,
      epoch,
      writes: joinParts(encoded),
    };
  }

  /** Returns the error code of each write, or `ok`. */
  apply(frame: WriteFrame, position?: number): string | string[] {
    const result = this.machine.apply(
      {
        kind: "frame",
        ...this.#stamp,
        peer: this.peer,
        frame,
      },
      position === undefined ? undefined : { position },
    );
    if (typeof result === "string") return result;
    return splitParts(result.outcomes).map((outcome) => decodeFailure(outcome)?.code ?? "ok");
  }

  write(...calls: EngineCall[]): string | string[] {
    return this.apply(this.frame(calls));
  }

  tick(): void {
    this.machine.apply({ kind: "tick", ...this.#stamp, writes: [] });
  }

  read<Output>(read: EngineCall<Output>, at?: AskedPoint): { output: Output; point: ReadPoint } {
    const answer = this.machine.read(encodeRead(read, at), this.now, reader);
    if (answer === undefined) throw new Error("the time must be committed first");
    return decodeReadOutcome(answer, read);
  }

  content(at?: ReadPoint, reverse = false): [string, number | undefined][] {
    const { entries } = this.read(call(prices, readPage, { reverse }), at).output;
    return entries.map(([key, { value }]) => [key, value[0]]);
  }

  /** The number of large values in the engine, including expired ones and garbage. */
  largeEntries(): number {
    const entries = [...this.engine.scan({})];
    return entries.filter(([, { value }]) => value.byteLength > 1_024).length;
  }

  backup(): Uint8Array[] {
    return Array.from(this.machine.snapshot(), (chunk) => chunk.slice());
  }

  /** Replaces the machine by one that is loaded from a snapshot. */
  load(chunks: Iterable<Uint8Array> = this.machine.snapshot()): void {
    this.machine = this.#create();
    for (const chunk of chunks) this.machine.restore(chunk);
  }

  get #stamp() {
    return { now: this.now, wallMs: this.now };
  }

  #create(): KeyspaceMachine {
    const failed = (error: unknown): void => void this.failures.push(error);
    this.engine = memoryEngine();
    return new KeyspaceMachine(this.engine, registry, {
      changed: () => {},
      settled: () => {},
      failed,
    });
  }
}

describe("the state machine of the key space", () => {
  test("undoes every call of a write that is refused, including a clear and a new collection", () => {
    const subject = new Subject();
    subject.write(put("nail", 1, 500));
    const before = subject.machine.store.list({ limit: 10 });
    const wrongKind = call({ ...prices, kind: "map" }, countEntries, null);
    const calls = [
      put("nail", 2),
      call(prices, clearEntries, null),
      put("screw", 3),
      put("a", 1, 9, stock),
    ];
    expect(subject.write(...calls, wrongKind)).toEqual(["INCOMPATIBLE"]);
    expect(subject.content()).toEqual([["nail", 1]]);
    expect(subject.machine.store.list({ limit: 10 })).toEqual(before);
    expect(subject.machine.store.nextExpiry).toBe(1_500);
    const totals = () => subject.machine.store.inventory.totals;
    expect(totals()).toMatchObject({ collections: 1, entries: 1, bytes: 5 });
    expect(subject.write(...calls)).toEqual(["ok"]);
    expect(totals()).toMatchObject({ collections: 2, entries: 2, bytes: 8 });
    subject.load();
    expect(totals()).toMatchObject({ collections: 2, entries: 2, bytes: 8 });
  });

  test("refuses a malformed, invalid or crashing write alone, and applies the others of its frame", () => {
    const subject = new Subject();
    const frame = subject.frame(
      [put("nail", 1)],
      Uint8Array.of(0xff),
      encodeWrite([put("cut short", 1)]).subarray(0, -1),
      [put("k".repeat(2_000), 1)],
      [put("a", 1, undefined, { ...prices, name: "mosaik/leases" })],
      [call(prices, crash, null)],
      [put("screw", 2)],
    );
    expect(subject.apply(frame)).toEqual([
      "ok",
      "INVALID_VALUE",
      "INVALID_VALUE",
      "TOO_LARGE",
      "INVALID_VALUE",
      "REJECTED",
      "ok",
    ]);
    expect(subject.content()).toEqual([
      ["nail", 1],
      ["screw", 2],
    ]);
    expect(subject.failures).toEqual([new TypeError("a bug")]);
  });

  test("answers a repeated frame from memory, also after a snapshot", () => {
    const subject = new Subject();
    const frame = subject.frame([put("nail", 1)]);
    subject.apply(frame);
    const { version } = subject.read(call(prices, getEntry, "nail")).output ?? {};
    subject.load();
    expect(subject.apply(frame)).toEqual(["ok"]);
    expect(subject.read(call(prices, getEntry, "nail")).output?.version).toBe(version);
  });

  test("refuses a frame that has overtaken an earlier frame of its session", () => {
    const subject = new Subject();
    const first = subject.frame([put("nail", 1)]);
    const second = { ...subject.frame([put("nail", 2)]), settled: 0 };
    expect([second, first, second].map((frame) => subject.apply(frame))).toEqual([
      "refused",
      ["ok"],
      ["ok"],
    ]);
    expect(subject.content()).toEqual([["nail", 2]]);
  });

  test("does not apply a frame again after it has forgotten the session", { tags: "slow" }, () => {
    const subject = new Subject();
    const frame = subject.frame([put("nail", 1)]);
    subject.apply(frame);
    for (let other = 1; other <= sessionsMax; other++) {
      const session = new Uint8Array(Uint32Array.of(other, 0).buffer);
      subject.apply({ ...subject.frame([put("nail", 2)]), session });
    }
    expect(subject.apply(frame)).toBe("forgotten");
    expect(subject.content()).toEqual([["nail", 2]]);
  });

  test("does not take a frame for a duplicate because another node has the same session id", () => {
    const subject = new Subject();
    subject.write(put("nail", 1));
    subject.peer = "cd".repeat(32);
    subject.apply({ ...subject.frame([put("nail", 2)]), sequence: 1, settled: 0 });
    expect(subject.content()).toEqual([["nail", 2]]);
  });

  test("undoes a write that exceeds its budget, and defers the rest of its entry", () => {
    const subject = new Subject();
    subject.write(call(prices, putEntry, { key: "large", value: new Uint8Array(500_000) }));
    const touches = Array.from({ length: 50 }, (_, at) =>
      call(prices, expireEntry, { key: "large", lifetime: at + 1 }),
    );
    expect(subject.apply(subject.frame([put("nail", 1), ...touches], [put("nail", 2)]), 7)).toEqual(
      ["TOO_LARGE"],
    );
    const other = { ...subject.frame([put("screw", 3)]), session: new Uint8Array(8).fill(1) };
    expect(subject.apply(other, 7)).toBe("deferred");
    expect(subject.read(call(prices, countEntries, null)).output).toBe(1);
    expect(subject.apply(other, 8)).toEqual(["ok"]);
  });

  test("doubts only the writes that have run, if the answer to a cut frame was too large to remember", () => {
    const subject = new Subject();
    subject.write(call(prices, putEntry, { key: "large", value: new Uint8Array(500_000) }));
    const frame = subject.frame(
      ...new Array(9).fill([put("nail", 1), call(prices, getEntry, "large")]),
    );
    expect(subject.apply(frame)).toEqual(new Array(3).fill("ok"));
    expect(subject.apply(frame)).toEqual(new Array(3).fill("UNKNOWN_OUTCOME"));
  });

  test("refuses to read an earlier value that a bulk write has replaced without keeping it", () => {
    const subject = new Subject();
    const keys = [..."abcdefg"];
    for (const key of keys)
      subject.write(call(prices, putEntry, { key, value: new Uint8Array(500_000) }));
    const { point } = subject.read(call(prices, countEntries, null), "new-snapshot");
    subject.write(...keys.map((key) => call(prices, deleteEntry, key)));
    expect(subject.read(call(prices, countEntries, null), point).output).toBe(7);
    expect(subject.read(call(prices, getEntry, "a"), point).output?.value.length).toBe(500_000);
    expect(() => subject.read(call(prices, getEntry, "g"), point)).toThrow("too much has changed");
  });

  test("loads a large value that is overwritten only if a snapshot may read it, at the same cost", {
    tags: "slow",
  }, () => {
    const subject = new Subject();
    const { engine } = subject;
    const { set } = engine;
    let loads = 0;
    engine.set = (key, entry) => {
      const before = set(key, entry);
      if (before === undefined || before.value.length < 500_000) return before;
      return new LazyEntry(before, before.value.length, 0, () => {
        loads++;
        return before.value;
      });
    };
    const overwrite = (key: string, byte: number): number => {
      const { budget } = subject.machine.store;
      const spentBefore = budget.spent;
      subject.write(call(prices, putEntry, { key, value: new Uint8Array(500_000).fill(byte) }));
      return budget.spent - spentBefore;
    };
    for (const key of "ab") overwrite(key, 1);
    const cost = overwrite("a", 2);
    expect(loads).toBe(0);

    const { point } = subject.read(call(prices, countEntries, null), "new-snapshot");
    expect([overwrite("a", 3), overwrite("a", 4), loads]).toEqual([cost, cost, 1]);
    expect(subject.read(call(prices, getEntry, "a"), point).output?.value[0]).toBe(2);

    // The snapshot ends when the log of changes no longer reaches back to it.
    while (subject.machine.store.log.covers(point.version)) overwrite("a", 5);
    overwrite("b", 2);
    expect(loads).toBe(1);
  });

  test("never applies a frame again after 10,000 other clients have made it forget the session", {
    tags: "slow",
  }, () => {
    const subject = new Subject();
    const frame = subject.frame([put("nail", 1)]);
    subject.apply(frame);
    for (let client = 1; client <= 10_000; client++) {
      const session = Uint8Array.of(client >> 8, client, 0, 0, 0, 0, 0, 0);
      subject.apply({ ...subject.frame([put("nail", 2)]), session, sequence: 1, settled: 0 });
    }
    expect(subject.apply(frame)).toBe("forgotten");
    expect(subject.content()).toEqual([["nail", 2]]);
  });

  test("asks for the time to be committed before it hides an expired entry, and never shows it again", () => {
    const subject = new Subject();
    subject.write(put("trial", 1, 100), put("nail", 2));
    subject.now += 100;
    expect(subject.read(call(prices, getEntry, "nail")).output).toBeDefined();
    for (const read of [
      call(prices, getEntry, "trial"),
      call(prices, countEntries, null),
      call(prices, readPage, {}),
    ]) {
      expect(() => subject.read<unknown>(read)).toThrow("the time must be committed first");
    }
    subject.tick();
    subject.now -= 5_000;
    subject.tick();
    expect(subject.content()).toEqual([["nail", 2]]);
  });

  test("hides all entries of a mass expiry at once, and removes them a few at a time", () => {
    const subject = new Subject();
    subject.write(...Array.from({ length: 1_500 }, (_, at) => put(`key ${at}`, 1, 100)));
    subject.now += 100;
    subject.tick();
    expect(subject.machine.store.list({ limit: 10 })).toMatchObject([{ entries: 1_500 - 512 }]);
    expect(subject.read(call(prices, countEntries, null)).output).toBe(0);
    expect(subject.content()).toEqual([]);
  });

  test("lets a read wait, and refuses a write, instead of stepping over a long run of expired entries", {
    tags: "slow",
  }, () => {
    const subject = new Subject();
    subject.write(...Array.from({ length: 5_000 }, (_, at) => put(`key ${at}`, 1, 100)));
    subject.now += 100;
    subject.tick();
    const count = call(prices, countEntries, null);
    expect(() => subject.read(count)).toThrow("the time must be committed first");
    expect(() => subject.content()).toThrow("the time must be committed first");
    expect(subject.write(count)).toEqual(["OVERLOADED"]);
    expect(subject.read(call(stock, countEntries, null)).output).toBe(0);
    subject.tick();
    expect(subject.read(count).output).toBe(0);
  });

  test.each(["expired", "cleared"])(
    "removes only a few large %s entries in one command",
    { tags: "slow" },
    (how) => {
      const subject = new Subject();
      const value = new Uint8Array(500 * 1_024);
      for (let at = 0; at < 30; at++)
        subject.write(call(prices, putEntry, { key: `key ${at}`, value, ttlMs: 100 }));
      if (how === "cleared") subject.write(call(prices, clearEntries, null));
      else subject.now += 100;
      subject.tick();
      expect(subject.largeEntries()).toBe(30 - 5);
    },
  );

  test("removes garbage as fast as writes add data, even without ticks", () => {
    const subject = new Subject();
    const value = new Uint8Array(100 * 1_024);
    const fill = Array.from({ length: 20 }, (_, at) => [
      call(prices, putEntry, { key: `key ${at}`, value }),
    ]);
    for (let round = 0; round < 5; round++)
      subject.apply(subject.frame([call(prices, clearEntries, null)], ...fill));
    expect(subject.largeEntries()).toBe(20);
  });

  test("throws a failure of the engine from a write, a read and an expiry, and counts no version for it", () => {
    const failure = new MosaikError("STORAGE_FAILED", "the disk failed", { detail: "io" });
    const failing = (): Subject => {
      const subject = new Subject();
      subject.write(put("nail", 1, 500));
      const { get, set, delete: remove } = subject.engine;
      const unlessDamaged = (key: string): string => {
        if (key.endsWith("nail")) throw failure;
        return key;
      };
      subject.engine.get = (key) => get(unlessDamaged(key));
      subject.engine.set = (key, entry) => set(unlessDamaged(key), entry);
      subject.engine.delete = (key) => remove(unlessDamaged(key));
      return subject;
    };
    const writer = failing();
    const frame = writer.frame([put("screw", 1)], [put("nail", 2)]);
    expect(() => writer.apply(frame)).toThrow(failure);
    const screw = writer.read(call(prices, getEntry, "screw")).output;
    expect(writer.machine.head.version).toBe(screw?.version);
    expect(() =>
      writer.machine.read(encodeRead(call(prices, getEntry, "nail"), undefined), 0, reader),
    ).toThrow(failure);
    const expirer = failing();
    expirer.now += 500;
    expect(() => expirer.tick()).toThrow(failure);
    expect([...writer.failures, ...expirer.failures]).toEqual([]);
  });

  test("keeps no value as a view into a larger buffer", () => {
    const subject = new Subject();
    subject.write(call(prices, putView, null));
    const stored = subject.machine.view(prices).get("view");
    expect(stored?.value.buffer.byteLength).toBe(3);
  });

  test("decodes a large write without copying its values", () => {
    const value = seededRandom(1).bytes(5_000);
    const bytes = encodeWrite([call(prices, putEntry, { key: "large", value })]);
    const request = new ByteReader(bytes);
    expect(readCallCount(request)).toBe(1);
    const input = registry.readCall(readTarget(request), request).input as { value: Uint8Array };
    expect(input.value).toStrictEqual(value);
    expect(input.value.buffer).toBe(bytes.buffer);
  });

  test("has the same state whichever collections are in the cache of its inventory", {
    tags: "slow",
  }, () => {
    const count = cachedCollectionsMax + 100;
    const carts = Array.from({ length: count }, (_, at) => ({ ...prices, name: `cart ü${at}` }));
    const [warm, cold] = [new Subject(), new Subject()];
    for (const ttlMs of [undefined, 100]) {
      for (const cart of carts)
        for (const subject of [warm, cold]) subject.write(put(`${ttlMs}`, 1, ttlMs, cart));
      cold.load();
    }
    for (const subject of [warm, cold]) {
      const { store } = subject.machine;
      const sizes = () => store.list({ limit: count }).map(({ entries }) => entries);
      expect(sizes()).toEqual(carts.map(() => 2));
      subject.now += 100;
      while (store.nextExpiry <= subject.now) subject.tick();
      expect(sizes()).toEqual(carts.map(() => 1));
    }
    expect(equalBytes(concatBytes(...cold.backup()), concatBytes(...warm.backup()))).toBe(true);
  });

  test("leaves nothing behind of a dropped collection", () => {
    const subject = new Subject();
    subject.write(
      ...Array.from({ length: 600 }, (_, at) => put(`key ${at}`, 1, at % 2 ? 100_000 : undefined)),
    );
    subject.write(call(prices, dropCollection, null));
    while (subject.machine.store.hasGarbage) subject.tick();
    expect([...subject.engine.scan({})]).toEqual([]);
    expect(subject.machine.store.nextExpiry).toBe(Number.POSITIVE_INFINITY);
  });

  test("reads at an earlier point exactly what was there, whatever was written since", {
    tags: "slow",
  }, () => {
    const subject = new Subject();
    const random = seededRandom(1);
    const seen: { point: ReadPoint; content: unknown[] }[] = [];
    for (let step = 0; step < 200; step++) {
      const key = `key ${randomInteger(random, 0, 9)}`;
      subject.now += 10;
      const ttlMs = random.next() < 0.3 ? 50 : undefined;
      subject.write(random.next() < 0.3 ? call(prices, deleteEntry, key) : put(key, step, ttlMs));
      seen.push({
        point: subject.read(call(prices, countEntries, null)).point,
        content: subject.content(),
      });
    }
    for (const { point, content } of seen) {
      expect(subject.content(point)).toEqual(content);
      expect(subject.content(point, true)).toEqual(content.toReversed());
      expect(subject.read(call(prices, countEntries, null), point).output).toBe(content.length);
    }
  });

  test("bounds its recent changes in bytes, and then refuses to read an earlier point", () => {
    const subject = new Subject();
    const { point } = subject.read(call(prices, countEntries, null));
    const value = new Uint8Array(500 * 1_024);
    for (let step = 0; step < 40; step++)
      subject.write(call(prices, putEntry, { key: "large", value }));
    expect(() => subject.content(point)).toThrow("too much has changed");
  });

  test("takes a snapshot of the state at the call, which gives the same chunks when it is loaded", () => {
    const subject = new Subject();
    subject.write(put("nail", 1), put("trial", 2, 100), put("a", 1, undefined, stock));
    const atCall = subject.backup();
    const chunks = subject.machine.snapshot();
    subject.write(put("nail", 9), call(stock, dropCollection, null));
    subject.load(chunks);
    expect(subject.backup()).toEqual(atCall);
    expect(subject.machine.store.nextExpiry).toBe(1_100);
  });

  test("gives a restored backup versions above all earlier ones, and refuses frames of the former epoch", () => {
    const subject = new Subject();
    const backup = subject.backup();
    subject.write(put("nail", 1));
    const [late, { version, origin }] = [subject.frame([put("nail", 2)]), subject.machine.head];
    subject.load(backup);
    subject.begin("second");
    expect(subject.machine.head.version).toBeGreaterThan(version);
    expect(subject.machine.head.origin).toBe(origin);
    expect(subject.apply(late)).toBe("refused");
  });
});

test("versions rise when a backup that was restored twice is restored into new data nodes", () => {
  const subject = new Subject();
  const backup = subject.backup();
  const restore = (instance: string, predecessorVersion: number): number => {
    subject.now += 10_000;
    subject.load(backup);
    subject.begin(instance, predecessorVersion);
    return subject.machine.head.version;
  };
  const first = restore("second", subject.machine.head.version);
  const second = restore("third", first);
  expect(second).toBeGreaterThan(first);
  expect(restore("new data nodes", 0)).toBeGreaterThan(second);
});
