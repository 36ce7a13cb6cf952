import type { QuotaState } from "./quota.ts";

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
