/**
 * How items become bytes: with the same codec on every side, except for `typed-…`. There each side does what its users
 * would: ours has a schema and the default codec, and the others send JSON and check the same schema on arrival.
 * The time of JSON and of the schema depends on the number of fields, so there is a case with many and one with few.
 */
type CodecName = "raw" | "msgpack" | "superjson" | "typed-rows" | "typed-text";

/** One thing to measure. */
export interface BenchCase {
  readonly name: string;
  readonly codec: CodecName;
  /** How many bytes an item has, encoded. */
  readonly bytes: number;
  readonly consumers: number;
}

const codecs: readonly CodecName[] = ["raw", "msgpack", "superjson"];
const sizes = [64, 1024, 65_536];
const fanouts = [1, 4, 16];

const typed = (["typed-rows", "typed-text"] as const).map((codec) => ({
  name: `${codec}-1024-1to1`,
  codec,
  bytes: 1024,
  consumers: 1,
}));

/** All cases. Those of one fan-out, which share their processes, are side by side. */
export const benchCases: readonly BenchCase[] = fanouts.flatMap((consumers) => [
  ...codecs.flatMap((codec) =>
    sizes.map((bytes) => ({ name: `${codec}-${bytes}-1to${consumers}`, codec, bytes, consumers })),
  ),
  ...(consumers === 1 ? typed : []),
]);
