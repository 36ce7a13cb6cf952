/** @module-tag slow */

import { ByteReader, decodeTotal, layout } from "@mosaik/primitives/internal";
import fc from "fast-check";
import { beforeEach, expect, inject, test } from "vitest";
import { insertListItems } from "../../src/collections/list/operations.ts";
import { getValues, incrementEntry, setEntries } from "../../src/collections/map/operations.ts";
import { changeLogLimits } from "../../src/config.ts";
import { commandLayout } from "../../src/engine/commands.ts";
import {
  commonOperations,
  inventoryCollection,
  readPage,
} from "../../src/engine/common-operations.ts";
import { memoryEngine } from "../../src/engine/engine.ts";
import { joinParts, splitParts, type WriteFrame } from "../../src/engine/frames.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import { call } from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { decodeFailure, encodeRead, encodeWrite, readTarget } from "../../src/engine/requests.ts";
import { defaultSpace } from "../../src/engine/spaces/names.ts";
import {
  endReservation,
  reserveKeys,
} from "../../src/engine/transaction/reservation-operations.ts";
import { type KeyspaceMessage, keyspaceProtocol } from "../../src/engine/wire.ts";
import { builtInKinds } from "../../src/server/kinds.ts";
import { lowerLimits } from "../lower-limits.ts";

// Each case starts a machine, whose change log would otherwise allocate megabytes.
beforeEach(() => lowerLimits(changeLogLimits, { segmentBytes: 16_384 }));

const numRuns = inject("fuzzCases");
const registry = new Registry(builtInKinds);
const stamp = { now: 1_000, wallMs: 1_000 };
const peer = "ab".repeat(32);
const prices = { name: "prices", kind: "map", codec: "raw" };
const value = Uint8Array.of(1, 2, 3);
const set = call(prices, setEntries, { entries: [["nail", value]], lifetime: 500 });
const writes = [
  [set],
  [
    set,
    call(prices, incrementEntry, { key: "sold", by: 1, bounds: [["below", 9]], created: "keep" }),
  ],
  [
    call(
      { name: "line", kind: "list", codec: "raw", bounds: { "limit.entries": 9 } },
      insertListItems,
      { index: 0, values: [value], lifetime: "forever" },
    ),
  ],
  [
    call(inventoryCollection, reserveKeys, {
      id: 1,
      collections: [
        {
          name: "prices",
          spans: [
            ["a", "m"],
            ["n", null],
          ],
        },
      ],
    }),
    call(inventoryCollection, endReservation, 2),
  ],
].map(encodeWrite);
const reads = [
  encodeRead(call(prices, getValues, ["nail", "screw"]), undefined),
  encodeRead(call(prices, readPage, { start: "a", limit: 5 }), {
    version: 1_000_000,
    committedAt: 1_000,
    readAt: 1_000,
  }),
];

function frameOf(parts: readonly Uint8Array[]): WriteFrame {
  const order = {
    sequence: 1,
    settled: 0,
    sentAfterVersion: 1_000_000,
    placedAfter: 1_000_000,
    epoch: 1_000_000,
  };
  return { session: new Uint8Array(8), ...order, writes: joinParts(parts) };
}

/** A machine that fails the test if an operation throws anything but a refusal. */
function startMachine(): KeyspaceMachine {
  const failed = (error: unknown): never => {
    throw error;
  };
  const machine = new KeyspaceMachine(memoryEngine(), registry, {
    changed: () => {},
    settled: () => {},
    failed,
  });
  machine.apply({
    kind: "begin",
    ...stamp,
    instance: "first",
    after: 0,
    predecessor: { version: 0, longLocks: [], longestLeaseMs: 0 },
    capacity: { peer, bytes: 2 ** 30 },
    overheadBytes: 64,
  });
  return machine;
}

/** The samples with a few bytes replaced, inserted or removed. */
function damaged(samples: readonly Uint8Array[]): fc.Arbitrary<Uint8Array> {
  const edit = fc.tuple(fc.nat(), fc.nat(2), fc.uint8Array({ maxLength: 2 }));
  return fc
    .tuple(fc.constantFrom(...samples), fc.array(edit, { maxLength: 3 }))
    .map(([sample, edits]) => {
      const bytes = [...sample];
      for (const [at, removed, added] of edits) bytes.splice(at % sample.length, removed, ...added);
      return Uint8Array.from(bytes);
    });
}

/** Applies a write between two good ones, checks that it harms neither, and returns its error. */
function applyBetweenGoodWrites(write: Uint8Array): unknown {
  const good = encodeWrite([{ ...set, collection: { ...prices, name: "the neighbour's" } }]);
  const result = startMachine().apply({
    kind: "frame",
    ...stamp,
    peer,
    frame: frameOf([good, write, good]),
  });
  if (typeof result === "string") throw new Error(`the frame was ${result}`);
  const errors = splitParts(result.outcomes).map(decodeFailure);
  expect(errors).toStrictEqual([undefined, errors[1], undefined]);
  return errors[1];
}

test("a damaged message is refused, or holds a frame that the log and a snapshot can store", () => {
  const { message } = keyspaceProtocol(defaultSpace);
  const samples: KeyspaceMessage[] = [
    { kind: "write", id: 1, frame: frameOf(writes) },
    { kind: "read", reads: [...reads.entries()] },
    { kind: "watch", id: 1, collection: prices, prefix: "n", after: 7 },
    { kind: "time", round: 1, wallMs: 1_000 },
    { kind: "reserved", id: 1 },
  ];
  const property = fc.property(damaged(samples.map(message.encode)), (bytes) => {
    const decoded = message.decode(bytes);
    if (!decoded.ok) return;
    expect(message.decode(message.encode(decoded.value))).toEqual(decoded);
    if (decoded.value.kind !== "write") return;
    const entry = layout.encode(commandLayout, {
      kind: "frame",
      ...stamp,
      peer,
      frame: decoded.value.frame,
    });
    const [machine, copy] = [startMachine(), startMachine()];
    machine.apply(layout.decode(commandLayout, entry));
    for (const chunk of machine.snapshot()) copy.restore(chunk);
    expect(copy.fingerprint()).toEqual(machine.fingerprint());
    expect(copy.head).toEqual(machine.head);
  });
  fc.assert(property, { numRuns });
});

test("a damaged write harms no other write of its frame", () => {
  expect(writes.map(applyBetweenGoodWrites)).toEqual(writes.map(() => undefined));
  fc.assert(
    fc.property(damaged(writes), (write) => void applyBetweenGoodWrites(write)),
    { numRuns },
  );
});

test("a damaged read gets an outcome", () => {
  const machine = startMachine();
  const property = fc.property(damaged(reads), (read) => {
    expect(machine.read(read, stamp.now, { peer, check: undefined })).toBeInstanceOf(Uint8Array);
  });
  fc.assert(property, { numRuns });
});

test("every operation answers or refuses arbitrary input", () => {
  const calls = builtInKinds.flatMap(({ name: kind, operations, ownCollections }) =>
    [...commonOperations, ...operations].map((operation) => ({
      collection: ownCollections?.[0] ?? { ...prices, kind },
      operation,
    })),
  );
  // Small bytes are valid flags, tags and lengths, so they get past the first field.
  const byte = fc.oneof({ arbitrary: fc.nat(1), weight: 9 }, fc.nat(255));
  const noise = fc.array(byte, { minLength: 96, maxLength: 96 });
  const property = fc.property(
    fc.constantFrom(...calls),
    noise,
    ({ collection, operation }, numbers) => {
      const bytes = Uint8Array.from(numbers);
      const surplus = decodeTotal(
        bytes,
        (reader) => {
          operation.input.read(reader);
          return reader.left;
        },
        "ignored",
      );
      const input = bytes.subarray(0, bytes.length - (surplus ?? 0));
      applyBetweenGoodWrites(
        encodeWrite([{ collection, operation: { ...operation, input: layout.rest }, input }]),
      );
    },
  );
  fc.assert(property, { numRuns });
});

test.each([
  [100, true],
  [10_000, false],
])("a target with a name of %i characters is remembered: %s", (length, isRemembered) => {
  const write = encodeWrite([{ ...set, collection: { ...prices, name: "n".repeat(length) } }]);
  const [first, second] = [
    readTarget(new ByteReader(write, 1)),
    readTarget(new ByteReader(write, 1)),
  ];
  expect(first === second).toBe(isRemembered);
});
