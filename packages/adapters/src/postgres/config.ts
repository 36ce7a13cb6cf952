import type { BackoffPolicy } from "mosaik/internal/adapters";

const KiB = 1_024;

/** The table has a schema of its own, so that migration tools can leave it alone. */
export const tableDefault = "mosaik.outbox";
/** The longest name of the table or its schema. PostgreSQL cuts names at 63 bytes, and the indexes add a suffix. */
export const tableNameLengthMax = 48;

/** How often an idle relay looks for rows without being notified, in milliseconds. */
export const pollIntervalMsDefault = 1_000;
/** When a relay looks again for the rows of commits that were under way. */
export const commitBackoff: BackoffPolicy = { firstMs: 4, longestMs: 100 };
/** How long after adding a row a node checks that there is a relay, and then how often while there is none, in milliseconds. */
export const relayCheckMs = 10_000;
/** How often a relay checks whether its pool is ending, and which spaces there are, in milliseconds. */
export const endCheckMs = 500;
/** How long PostgreSQL may work on one statement of the relay, in milliseconds. */
export const statementTimeoutMs = 10_000;
/** How long the relay waits for a connection or an answer, in milliseconds. PostgreSQL's own error should come first. */
export const answerTimeoutMs = 12_000;
/** When a relay that has failed tries again. */
export const relayBackoff: BackoffPolicy = { firstMs: 100, longestMs: 2_000 };

/** What the relay reads at a time. New and held rows each have their share, so that neither can starve the other. */
export const pageLimits = {
  newRows: 256,
  heldRows: 64,
  /** Each share ends with the row that reaches this many bytes. */
  bytes: (1_024 * KiB) as number,
  /** A larger payload is not read, because no job or event is that large. */
  payloadBytes: (512 * KiB) as number,
} as const;
/** One write adds at most this many rows, which is the limit of a queue, and this many bytes unless it has only one row. */
export const batchLimits = { itemsMax: 256, bytesMax: (256 * KiB) as number } as const;
/** How long the relay waits for the writes of a page, in milliseconds. It then goes on without the slow targets. */
export const publishWaitMs = 100;
/** The most targets for which a relay keeps an idle publisher. An evicted publisher's target is claimed again. */
export const publishersMax = 1_024;
/** How often a publisher on standby checks whether its relay is now in charge, and after how many checks it gives up. */
export const standby = { checkEveryMs: 1_000, checksMax: 600 } as const;
/** A busy relay removes the receipts of a target's deleted rows once it has this many. An idle relay removes them all. */
export const obsoleteReceiptsMax = 64;

/** The backoff for a held row, which is a row that was refused or waits behind a refused row. */
export const rowBackoff: BackoffPolicy = { firstMs: 250, longestMs: 30_000 };
/** The longest error that is stored in a row, in characters. */
export const errorLengthMax = 1_000;
/** How often the held rows are counted while there are any, in milliseconds, and the number at which counting stops. */
export const heldCount = { everyMs: 5_000, rowsMax: 10_000 } as const;

/** How long a relay waits for the session of a closed connection to end, before it concludes that a proxy has kept it. */
export const sessionEnd = { pauseMs: 20, checksMax: 50 } as const;
