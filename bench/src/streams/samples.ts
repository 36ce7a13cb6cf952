import { createHash } from "node:crypto";
import { z } from "zod";

/** Items with values that JSON lacks. Every process makes the same samples. */
export interface Samples {
  readonly schema: z.ZodObject;
  readonly values: readonly object[];
}

/** Enough samples that a cache of recent values does not flatter a codec. */
const sampleCounts = { rows: 200, blocks: 8 };

const Row = z.object({
  id: z.number(),
  name: z.string(),
  price: z.number(),
  tags: z.array(z.string()),
  active: z.boolean(),
  createdAt: z.date(),
  updatedAt: z.date(),
});

/** Results of a database query, each with `length` rows. */
export function rowSamples(length: number): Samples {
  const noise = new Noise();
  const rowAt = (id: number): z.infer<typeof Row> => ({
    id,
    name: `product ${noise.bigint(3)}`,
    price: Number(noise.bigint(2)) / 100,
    tags: ["new", "sale"],
    active: id % 2 === 0,
    createdAt: noise.date(),
    updatedAt: noise.date(),
  });
  return {
    schema: z.object({ rows: z.array(Row) }),
    values: times(sampleCounts.rows, () => ({ rows: times(length, rowAt) })),
  };
}

const Transaction = z.object({
  blockHash: z.string(),
  blockNumber: z.bigint(),
  from: z.string(),
  to: z.string().nullable(),
  gas: z.bigint(),
  gasPrice: z.bigint(),
  hash: z.string(),
  input: z.string(),
  nonce: z.number(),
  transactionIndex: z.number(),
  value: z.bigint(),
  chainId: z.number().optional(),
  v: z.bigint(),
  r: z.string(),
  s: z.string(),
  type: z.enum(["legacy", "eip1559"]),
  typeHex: z.string(),
  maxFeePerGas: z.bigint().optional(),
  maxPriorityFeePerGas: z.bigint().optional(),
  accessList: z
    .array(z.object({ address: z.string(), storageKeys: z.array(z.string()) }))
    .optional(),
  yParity: z.number().optional(),
});

const Block = z.object({
  hash: z.string(),
  number: z.bigint(),
  timestamp: z.bigint(),
  gasUsed: z.bigint(),
  blobGasUsed: z.bigint().optional(),
  transactions: z.array(Transaction),
});

/** Ethereum blocks with `length` transactions, which have the fields and types that viem returns. */
export function blockSamples(length: number): Samples {
  const noise = new Noise();
  const block = (): z.infer<typeof Block> => ({
    hash: noise.hex(32),
    number: noise.bigint(3),
    timestamp: noise.bigint(4),
    gasUsed: noise.bigint(3),
    blobGasUsed: undefined,
    transactions: times(length, (index) => transactionAt(index, noise)),
  });
  return { schema: Block, values: times(sampleCounts.blocks, block) };
}

/** The inputs of a payment, two token transfers and a swap. */
const inputBytes = [0, 68, 68, 356];

function transactionAt(index: number, noise: Noise): z.infer<typeof Transaction> {
  const isLegacy = index % 5 === 0;
  return {
    blockHash: noise.hex(32),
    blockNumber: noise.bigint(3),
    from: noise.hex(20),
    to: noise.hex(20),
    gas: noise.bigint(2),
    gasPrice: noise.bigint(5),
    hash: noise.hex(32),
    input: noise.hex(inputBytes[index % inputBytes.length] ?? 0),
    nonce: index,
    transactionIndex: index,
    value: index % inputBytes.length === 0 ? noise.bigint(9) : 0n,
    chainId: index % 10 === 0 ? undefined : 1,
    v: 1n,
    r: noise.hex(32),
    s: noise.hex(32),
    type: isLegacy ? "legacy" : "eip1559",
    typeHex: isLegacy ? "0x0" : "0x2",
    ...(!isLegacy && {
      maxFeePerGas: noise.bigint(5),
      maxPriorityFeePerGas: noise.bigint(4),
      accessList:
        index % 7 === 0
          ? [{ address: noise.hex(20), storageKeys: times(2, () => noise.hex(32)) }]
          : [],
      yParity: 1,
    }),
  };
}

/** A repeatable sequence of values that look random. */
class Noise {
  #drawn = 0;

  hex(bytes: number): string {
    const hash = createHash("shake128", { outputLength: bytes }).update(String(this.#drawn++));
    // The detour makes a flat string, as a parser returns it. V8 would keep a concatenation in two parts.
    return Buffer.from(`0x${hash.digest("hex")}`).toString();
  }

  bigint(bytes: number): bigint {
    return BigInt(this.hex(bytes));
  }

  /** A time within about 50 days. */
  date(): Date {
    return new Date(Date.UTC(2026, 0) + Number(this.bigint(4)));
  }
}

function times<Value>(length: number, make: (index: number) => Value): Value[] {
  return Array.from({ length }, (_, index) => make(index));
}
