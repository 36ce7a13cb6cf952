// The releases that later code must stay compatible with. Data of older commits need not open.

/** A commit that users run, and whose data they have stored. */
export interface ReleasedCommit {
  /** The full hash of the commit, or the tag that publishing gives it. */
  readonly commit: string;
  /** Its stored data opens in every later release. If the wire is covered too, its nodes work beside the next release. */
  readonly covers: "stored data" | "stored data and wire";
  /** The `latestLevel` of its store. */
  readonly level: number;
  /** The version of its stored formats, taken together. */
  readonly formatVersion: number;
  /** The SHA-256 of the recorded log of its level, which must never change again. */
  readonly recordingSha256?: string;
}

/** The version of the stored formats in the working tree. Raise it with the first change of a stored format after a release. */
export const latestFormatVersion = 4;

/** The released commits, oldest first. `pnpm record-release` and `pnpm run version` write this list. */
export const releasedCommits: readonly ReleasedCommit[] = [
  {
    commit: "3c0ec4f5effd60ccaf0b15f7066fcc292c84f2aa",
    covers: "stored data",
    level: 1,
    formatVersion: 1,
  },
  {
    commit: "849598e1286a0fe15f73e0056c2507b4c3bfcfc1",
    covers: "stored data",
    level: 1,
    formatVersion: 1,
    recordingSha256: "fee968cf94f3a875c0397f5dca916fc00b49b8d47939e3d1a2453d0db455db34",
  },
  {
    commit: "489184b8bf195e9bf1d9f68334c8dc82956f6390",
    covers: "stored data",
    level: 2,
    formatVersion: 2,
    recordingSha256: "f1261f92d96cbcbc9830811ebd08711ee6b4603d5e14f895a74aac9afabc9161",
  },
  {
    commit: "9b0124bb50de7b375b3f67d24c243d3dd40dfe24",
    covers: "stored data and wire",
    level: 2,
    formatVersion: 3,
    recordingSha256: "f1261f92d96cbcbc9830811ebd08711ee6b4603d5e14f895a74aac9afabc9161",
  },
];
