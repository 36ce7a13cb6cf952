// Three releases of one view, as plain functions. The nodes and the model's plain fold both use them.

/** The versions of the view, each of which continues the one before. */
export type Version = 1 | 2 | 3;

/** An event of the log. */
export interface Sale {
  readonly shop: string;
  readonly amount: number;
}

export interface Entry {
  readonly events: number;
  /** It depends on every event, on their order, and on the version that has folded each. */
  readonly digest: number;
  /** The `events` at each migration. In the entry of {@link totalKey}, these are the offsets at which the rules changed. */
  readonly migratedAt: readonly number[];
  /** After the first event of an entry, both are the same object. */
  readonly firstAt: Date | undefined;
  readonly lastAt: Date | undefined;
  readonly padding: string;
}

/** The key of the entry that every event goes into. */
export const totalKey = "total";

export function keysOf({ shop }: Sale): string[] {
  return [totalKey, shop];
}

export function initial(padding: string): Entry {
  return { events: 0, digest: 0, migratedAt: [], firstAt: undefined, lastAt: undefined, padding };
}

export function reduce(version: Version, entry: Entry, { amount }: Sale, offset: number): Entry {
  const at = new Date(offset);
  return {
    ...entry,
    events: entry.events + 1,
    digest: mix(entry.digest, amount * version),
    firstAt: entry.firstAt ?? at,
    lastAt: at,
  };
}

/** Converts an entry of the version before. */
export function migrate(version: Version, entry: Entry): Entry {
  const migratedAt = [...entry.migratedAt, entry.events];
  return { ...entry, digest: mix(entry.digest, -version), migratedAt };
}

function mix(digest: number, value: number): number {
  return (Math.imul(digest, 31) + value) | 0;
}
