/** How much one data node can hold, as it has told the others through the log. */
export interface Capacity {
  readonly peer: string;
  readonly bytes: number;
}

/** The replicated part of the quota. It decides the outcome of writes, so no local setting may take its place. */
export interface QuotaState {
  /** The capacities of the data nodes in ascending order. The smallest capacity is the quota. */
  readonly capacities: readonly Capacity[];
  /** How many bytes each stored record counts in addition to its key and its value. */
  readonly overheadBytes: number;
  /** If the quota was lowered below the data, the smallest size that the data has had since; otherwise 0. */
  readonly inheritedBytes: number;
}

/** The state of the key space, apart from its collections and sessions. */
export interface Head {
  /** The instance of the group in which the key space first began. It is empty until then. */
  origin: string;
  /** The instance of the group in which the present epoch began. */
  instance: string;
  /** The version at which the present epoch began; 0 before the first. */
  epoch: number;
  /** The last number that was used as a version or as a token. */
  version: number;
  now: number;
  graceUntil: number;
  quota: QuotaState;
}
