/**
 * What the items are. In the typed cases, each side does what its users would do: mosaik has a schema and the default
 * codec, and NATS sends JSON and checks the same schema on arrival. The time of JSON and of the schema depends on the
 * number of fields, so `typed-rows` has many fields and `typed-text` has few. Only the weight benchmark uses `superjson`.
 */
type CodecName = "raw" | "superjson" | "typed-rows" | "typed-text";

/** One thing to measure. */
export interface BenchCase {
  readonly name: string;
  readonly codec: CodecName;
  /** The size of an encoded item. */
  readonly bytes: number;
  readonly consumers: number;
}

function caseOf(codec: CodecName, bytes: number, consumers: number): BenchCase {
  return { name: `${codec}-${bytes}-1to${consumers}`, codec, bytes, consumers };
}

/** The cases of one hop. Neighbours with the same kind of items and the same number of consumers share their processes. */
export const benchCases: readonly BenchCase[] = [
  caseOf("typed-text", 64, 1),
  caseOf("typed-text", 1_024, 1),
  caseOf("typed-rows", 1_024, 1),
  caseOf("typed-rows", 1_024, 4),
  ...[1, 16].flatMap((consumers) =>
    [64, 1_024, 65_536].map((bytes) => caseOf("raw", bytes, consumers)),
  ),
];
