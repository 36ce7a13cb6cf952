const KiB = 1_024;

/** The limits that jobs and events share, because an event becomes a job if its first run does not complete. */
export const itemLimits = {
  /** The longest id, in characters. */
  idLength: 256,
  /** The longest key, in characters. */
  keyLength: 256,
  /** The largest encoded value, in bytes. It leaves room for the rest of the write that adds the item. */
  valueBytes: (500 * KiB) as number,
} as const;
