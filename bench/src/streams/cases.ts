/**
 * What the items are. In the typed cases, each side does what its users would do: mosaik has a schema and the default
 * codec, and NATS sends JSON and checks the same schema on arrival. The time of JSON and of the schema depends on the
 * number of fields, so `typed-rows` has many fields and `typed-text` has few. Only the weight benchmark uses `superjson`.
 */
type CodecName = "raw" | "superjson" | "typed-rows" | "typed-text";

/** One thing to measure. */
export type BenchCase = SizedCase | SampleCase;

/** Items that are filled up to a size. */
interface SizedCase {
  readonly name: string;
  readonly codec: CodecName;
  /** The size of an encoded item. */
  readonly bytes: number;
  readonly consumers: number;
}

/** Items with dates or bigints, which NATS sends with msgpackr. mosaik does so only in `blocks-msgpackr`. */
interface SampleCase {
  readonly name: string;
  readonly codec: "dated-rows" | "blocks-default" | "blocks-msgpackr";
  /** The number of rows or transactions in an item. */
  readonly length: number;
  readonly consumers: number;
}

function sampleCaseOf(codec: SampleCase["codec"], length: number): BenchCase {
  return { name: `${codec}-${length}-1to1`, codec, length, consumers: 1 };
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
  sampleCaseOf("dated-rows", 20),
  sampleCaseOf("blocks-default", 150),
  sampleCaseOf("blocks-msgpackr", 150),
  caseOf("raw", 1_024, 1),
  caseOf("raw", 65_536, 1),
  caseOf("raw", 1_024, 16),
];
