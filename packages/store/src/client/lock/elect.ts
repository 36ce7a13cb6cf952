// biome-ignore-all lint/style/useShorthandFunctionType: editors show the docstring of a call signature
import { checkOptions, checkType, type OptionNames } from "@mosaik/primitives/internal";
import type { ServiceFactory } from "@mosaik/transport";
import { electionsCollection } from "../../engine/lock/operations.ts";
import type { Keyspace } from "../keyspace.ts";
import { Campaigns, type ElectionOptions } from "./campaigns.ts";
import type { Leadership } from "./lock.ts";

const optionNames: OptionNames<ElectionOptions> = {
  leaseMs: true,
  signal: true,
  space: true,
  spread: "boolean",
};

/** The type of `node.elect`. */
export interface Elections {
  /**
   * Runs a function on one node at a time, elected among the nodes that use this name (leader
   * election).
   *
   * - The leadership owns the workers and served functions that the function opens. They are closed
   *   when its `signal` aborts or it ends, unless you open them in `node.outside()`.
   * - If the leader crashes or is cut off, its `signal` aborts, and the function starts on another
   *   node within 11 seconds, with the default `leaseMs`.
   * - If the leader closes, the function and the running handlers of its work get `leaseMs` to end,
   *   but between 5 and 60 seconds and within the time of the shutdown. It then starts on the next node at once.
   * - If the function throws, the error is logged, and the function starts on another node, or on
   *   this node after a pause. If it keeps throwing, `node.status` reports `handler.failing`.
   * - While the data nodes are unreachable, the function runs nowhere, and `node.status` reports
   *   the problem `election.blocked`.
   * - The node that stands first leads, and would lead all of many elections. Pass `spread` to share
   *   them among the nodes.
   *
   * The reason of the function's `signal` has the code `CLOSED` if the leader closes, withdraws or steps down, and
   * the node then keeps renewing the lease, so transactions with `{ lock }` still commit. It has the code
   * `LEASE_LOST` if the lease is lost, and the next leader then does not wait. When the time to end is up, the node
   * logs a warning and gives up the lease. Until the function has ended, the node reports `election.blocked`, and
   * does not start it again.
   *
   * Handlers of its work that outlast this time run on beside the successor, until the time limit of their `close()`.
   * The function can still set that limit after its signal has aborted. A timer that fires after the function or
   * handler has ended belongs to no leadership. A warning names the work that was closed without having been given
   * the signal.
   *
   * `handler.failing` begins after three throws in a row over at least 30 seconds, and ends five minutes after the
   * last throw, or when the node leaves the election. Leading for five minutes clears the count. A throw after the
   * signal has aborted does not count, and is logged unless it is the signal's reason or has that as its `cause`.
   *
   * @param name - any string of 1 to 512 bytes.
   * @returns The function's result, once it has returned on this node without losing the lease or
   * stepping down. The function then starts on the next node, so **a function that should run on only one node must
   * not return before its signal aborts.**
   * @throws `TypeError` if the function returns before its signal has aborted, while a worker or a served function that
   * it has opened without that signal is still open. The node logs it, and reports the problem `leader.returned`
   * until that function is started again. In the test kit, this error fails the test.
   * @throws `RangeError` if this node already takes part in an election with this name.
   * @throws `CLOSED` if the node closes, or the reason of `signal` if it aborts, before the
   * function has returned. If you ignore the promise, these two errors and that `TypeError` do not
   * count as unhandled rejections.
   * @example
   * ```ts
   * import { setTimeout as sleep } from "node:timers/promises";
   *
   * void node.elect("importer", async ({ signal }) => {
   *   while (!signal.aborted) {
   *     console.log("importing new files");
   *     await sleep(60_000, undefined, { signal });
   *   }
   * });
   * ```
   */
  <Result>(
    name: string,
    run: (leadership: Leadership) => Result | PromiseLike<Result>,
    options?: ElectionOptions,
  ): Promise<Result>;
}

/** `node.elect` as a service. */
export function electService(): ServiceFactory<Elections, { data: Keyspace }> {
  return {
    dependencies: ["data"],
    create: (_context, { data: { client } }) => {
      const campaigns = new Campaigns(client, electionsCollection, "election");
      // An async function would return a new promise, whose rejection at the node's close would count as unhandled.
      const elect = <Result>(
        name: string,
        run: (leadership: Leadership) => Result | PromiseLike<Result>,
        options?: ElectionOptions,
      ): Promise<Result> => {
        try {
          checkOptions("elect()", options, optionNames);
          checkType("the second argument of elect", "a function", run, typeof run === "function");
          return campaigns.start(name, (leadership) => run(leadership), options ?? {});
        } catch (error) {
          return Promise.reject(error);
        }
      };
      return Object.assign(elect, { close: () => campaigns.close() });
    },
  };
}
