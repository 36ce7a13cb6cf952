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

/** The type of `node.lead`. */
export interface Elections {
  /**
   * Runs a function on one node at a time, elected among the nodes that use this name (leader
   * election).
   *
   * - The leadership lasts until the function's `signal` aborts. Returning ends nothing, and the result is
   *   ignored. To give up or to take turns, abort the option `signal`.
   * - Code that the function starts stays in that leadership for good, unless you start it in `node.outside()`.
   *   The workers and served functions that it opens close when the `signal` aborts, or at once if it has
   *   aborted. mosaik stops nothing else, so end your timers and loops with the `signal`, and pass it to a nested
   *   `lead` or `schedule`.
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
   * logs a warning and gives up the lease. Until the function has ended, the node does not start it again, and reports
   * `leader.hung` while a call waits for that. A hand-over does not wait for a streamed output without a deadline, and
   * only 250 ms for a function that has called `node.close()`.
   *
   * Handlers of its work that outlast this time run on beside the successor, until the time limit of their `close()`.
   * The function can still set that limit after its signal has aborted.
   *
   * `handler.failing` begins after three throws in a row over at least 30 seconds, and ends five minutes after the
   * last throw, or when the node leaves the election. Leading for five minutes clears the count. A throw after the
   * signal has aborted does not count, and is logged unless it is the signal's reason or has that as its `cause`.
   *
   * @param name - any string of 1 to 512 bytes.
   * @returns A promise that never resolves, so do not await it before other work.
   * @throws `RangeError` if this node already takes part in an election with this name.
   * @throws `CLOSED` if the node closes, or the reason of the option `signal` if it aborts, once the function has
   * ended. If you ignore the promise, these two errors do not count as unhandled rejections.
   * @example
   * ```ts
   * void node.lead("importer", ({ signal }) => {
   *   const timer = setInterval(() => console.log("importing new files"), 60_000);
   *   signal.addEventListener("abort", () => clearInterval(timer));
   * });
   * ```
   */
  (
    name: string,
    run: (leadership: Leadership) => unknown,
    options?: ElectionOptions,
  ): Promise<never>;
}

/** `node.lead` as a service. */
export function leadService(): ServiceFactory<Elections, { data: Keyspace }> {
  return {
    dependencies: ["data"],
    create: (_context, { data: { client } }) => {
      const campaigns = new Campaigns(client, electionsCollection, "election");
      // An async function would return a new promise, whose rejection at the node's close would count as unhandled.
      const lead: Elections = (name, run, options) => {
        try {
          checkOptions("lead()", options, optionNames);
          checkType("the second argument of lead", "a function", run, typeof run === "function");
          return campaigns.start(name, (leadership) => run(leadership), options ?? {});
        } catch (error) {
          return Promise.reject(error);
        }
      };
      return Object.assign(lead, { close: () => campaigns.close() });
    },
  };
}
