import { checkOptions, checkType, type OptionNames } from "@mosaik/primitives";
import type { Service, ServiceFactory } from "@mosaik/transport";
import type { Keyspace } from "../keyspace.ts";
import { electionsCollection } from "../kinds/locks.ts";
import { Campaigns, type ElectionOptions } from "./campaigns.ts";
import type { Leadership } from "./lock.ts";

const optionNames: OptionNames<ElectionOptions> = { leaseMs: true, signal: true };

/** `node.elect`. */
export interface Elections extends Service {
  /**
   * Runs a function on one node at a time, elected among the nodes that use this name (leader election).
   *
   * If the leader crashes or is cut off, its `signal` aborts, and the function starts on another node within five
   * seconds. If the leader closes, the function gets five seconds to end, and then starts on the next node at once. If
   * the function throws, the error is logged, and it starts on another node, or here after a pause. While the data
   * nodes cannot be reached, it runs nowhere, and the node's status has the problem `election.blocked`.
   *
   * @param name - any text of 1 to 512 bytes.
   * @returns The function's result, once it has returned on this node without losing the lease. It then starts on the
   * next node, so **a function that should run on only one node must not return before its signal aborts.**
   * @throws `RangeError` if this node already takes part under this name; `CLOSED` or the reason of `signal` if the
   * function has not returned by then. Those two do not count as unhandled if the promise is ignored.
   * @example
   * ```ts
   * import { createNode } from "mosaik";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const imported = await node.elect("importer", async ({ signal }) => {
   *   let count = 0;
   *   for (const file of ["may.csv", "june.csv"]) {
   *     signal.throwIfAborted(); // another node may be about to take over
   *     if (file.endsWith(".csv")) count++;
   *   }
   *   return count;
   * });
   * console.log(imported); // 2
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
