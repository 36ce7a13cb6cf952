import { isMosaikError } from "mosaik";

/** Repeats a request that has run into its time limit, as it may on a busy machine. It must be idempotent. */
export async function patiently<Result>(request: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (!isMosaikError(error)) throw error;
      if (!error.retryable && error.code !== "TIMEOUT" && error.code !== "UNKNOWN_OUTCOME")
        throw error;
    }
  }
}
