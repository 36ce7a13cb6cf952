import type { Node } from "../node.ts";
import type { TestTime } from "./test-time.ts";

/**
 * A node in a test. Pass it wherever your code expects a `Node`. It remains the same object after a
 * restart.
 */
export interface TestNode extends Node, TestTime {
  /**
   * Waits for `ms` milliseconds of virtual time, or forever with `Infinity`. Use it to simulate a
   * slow handler. In a handler or in `setup`, it waits until the test advances time. If the test
   * itself awaits it, time advances by `ms`.
   *
   * @throws The reason of `signal` if it aborts.
   * @example
   * ```ts
   * const reports = await testNode.open(defineQueue("reports", { schema: z.string() }));
   * reports.work(() => testNode.sleep(5_000)); // each report takes five seconds
   * ```
   */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}
