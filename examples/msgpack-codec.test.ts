import { defineEventLog, defineStream } from "mosaik";
import { createTestCluster } from "mosaik/testing";
import { unpack } from "msgpackr";
import {
  type Block,
  formatBlock,
  formatTransactionReceipt,
  maxUint256,
  type RpcTransaction,
  toHex,
} from "viem";
import { expect, expectTypeOf, onTestFinished, test } from "vitest";
import { z } from "zod";
import { msgpackCodec } from "./msgpack-codec.ts";

const hash = toHex(maxUint256);
const address = toHex(1, { size: 20 });
const place = { blockHash: hash, blockNumber: "0x1", transactionIndex: "0x0" } as const;
const transfer = {
  ...place,
  hash,
  from: address,
  to: null,
  gas: "0x5208",
  input: "0x",
  nonce: "0x0",
  value: toHex(maxUint256),
  r: hash,
  s: hash,
  v: "0x1b",
} as const;
const withFees = {
  ...transfer,
  accessList: [{ address, storageKeys: [hash] }],
  chainId: "0x1",
  maxFeePerGas: "0x2",
  maxPriorityFeePerGas: "0x0",
  yParity: "0x0",
} as const;
const transactions: RpcTransaction<false>[] = [
  { ...transfer, type: "0x0", gasPrice: "0x1" },
  { ...withFees, type: "0x2" },
  { ...withFees, type: "0x3", blobVersionedHashes: [hash], maxFeePerBlobGas: "0x1" },
];
const blocks = [1, 2, 3].map((number) =>
  formatBlock({ hash, number: toHex(number), timestamp: "0x6b49d200", transactions }),
);

const schema = z.custom<Block>();
const Blocks = defineStream("blocks", { schema, codec: msgpackCodec });
const invalidValue = expect.objectContaining({ code: "INVALID_VALUE" });

function decode(bytes: Uint8Array): unknown {
  const decoded = msgpackCodec.decode(bytes);
  if (!decoded.ok) throw decoded.error;
  return decoded.value;
}

const roundTrip = (value: unknown) => decode(msgpackCodec.encode(value));

/** Starts a producer that has sent all blocks before anybody listens. */
async function setUpProducer() {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const producer = (await cluster.addNode()).streams.produce(Blocks, { recent: { items: 2 } });
  for (const block of blocks) await producer.send(block);
  return cluster;
}

test("viem's blocks and receipts keep their bigints and undefined fields", () => {
  const log = { ...place, address, data: hash, transactionHash: hash, removed: false };
  const receipt = formatTransactionReceipt({
    ...place,
    gasUsed: "0x5208",
    logs: [{ ...log, logIndex: "0x0", topics: [hash] }],
    status: "0x1",
  });
  expect(blocks[0]).toHaveProperty("blobGasUsed", undefined);
  expect(roundTrip({ blocks, receipt })).toStrictEqual({ blocks, receipt });
});

test("bigints of both signs stay exact around every power of two up to 256 bits", () => {
  const integers = Array.from({ length: 257 }, (_, bits) => 2n ** BigInt(bits))
    .flatMap((power) => [power - 1n, power, power + 1n])
    .flatMap((integer) => [integer, -integer]);
  expect(roundTrip(integers)).toStrictEqual(integers);
});

test("numbers, dates, maps, sets and bytes keep their types", () => {
  const value = {
    numbers: [0.1, Number.MAX_SAFE_INTEGER, NaN, -Infinity],
    dates: [new Date(-1), new Date(1_800_000_000_001)],
    map: new Map([[1n, new Set([address, undefined])]]),
    bytes: [Uint8Array.of(1, 2).subarray(1), new Uint8Array(), Buffer.of(1), Float32Array.of(0.5)],
  };
  expect(roundTrip(value)).toStrictEqual(value);
});

test("negative zero, a lone surrogate and a function change as its doc comment says", () => {
  expect(roundTrip([-0, "\ud800", () => 1])).toStrictEqual([0, "\ufffd", undefined]);
});

test("neither encoded nor decoded bytes share their memory", () => {
  const value = [Uint8Array.of(1, 2), Buffer.of(3, 4)];
  const bytes = msgpackCodec.encode(value);
  expect(bytes.buffer.byteLength).toBe(bytes.byteLength);

  const frame = Uint8Array.of(0, ...bytes, 0);
  const decoded = decode(frame.subarray(1, -1));
  frame.fill(0);
  expect(decoded).toStrictEqual(value);
});

test.each([
  ["a symbol", Symbol()],
  ["a promise", Promise.resolve()],
  ["a URL", new URL("https://example.com")],
  ["a subclass of Map", new (class extends Map {})()],
  ["the key __proto__", JSON.parse('{"__proto__":1}')],
])("%s is refused, and the next item is unharmed", (_, value) => {
  const before = msgpackCodec.encode(blocks);
  expect(() => msgpackCodec.encode({ blocks, value })).toThrow(invalidValue);
  expect(msgpackCodec.encode(blocks)).toEqual(before);
});

test("missing or surplus bytes are refused, and the next item is unharmed", {
  tags: "slow",
}, () => {
  const value = { amount: maxUint256, at: new Date(1), rows: [{ hash }, { raw: Buffer.of(1) }] };
  const bytes = msgpackCodec.encode(value);
  const truncated = Array.from(bytes, (_, length) => bytes.subarray(0, length));
  for (const damaged of [...truncated, Uint8Array.of(...bytes, 0)]) {
    expect(msgpackCodec.decode(damaged)).toEqual({ ok: false, error: invalidValue });
    expect(decode(bytes)).toStrictEqual(value);
  }
});

// The nodes of a test cluster share one Packr, so they would not notice shared structures.
test("a decoder that has seen no earlier item reads each item", () => {
  const encoded = blocks.map((block) => msgpackCodec.encode(block));
  expect(encoded.toReversed().map((bytes) => unpack(bytes))).toStrictEqual(blocks.toReversed());
});

test("a late consumer gets the recent blocks, with viem's type", { tags: "slow" }, async () => {
  const cluster = await setUpProducer();
  const consumer = (await cluster.addNode()).streams.consume(Blocks, { start: "first" });
  for (const block of blocks.slice(1)) {
    const received = await consumer.receive({ timeoutMs: 60_000 });
    expectTypeOf(received).exclude<undefined>().toEqualTypeOf<Block>();
    expect(received).toStrictEqual(block);
  }
});

test("a late recorder stores the blocks in a log with the default codec", {
  tags: "slow",
}, async () => {
  const cluster = await setUpProducer();
  const node = await cluster.addNode();
  const log = await node.open(defineEventLog("blocks", { schema }));
  node.streams.record(Blocks, log, { unknownFields: "drop" });
  const replayed: Block[] = [];
  for await (const { value } of log.read()) {
    if (replayed.push(value) === 2) break;
  }
  expect(replayed).toStrictEqual(blocks.slice(1));
});
