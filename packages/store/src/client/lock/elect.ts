// biome-ignore-all lint/style/useShorthandFunctionType: editors show the docstring of a call signature
import {
  checkOptions,
  checkType,
  type OptionNames,
  warnIfLeftOpen,
} from "@mosaik/primitives/internal";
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
   * - If the leader crashes or is cut off, its `signal` aborts, and the function starts on another
   *   node within 11 seconds, with the default `leaseMs`.
   * - If the leader closes, the function gets `leaseMs` to end, but between 5 and 60 seconds and
   *   within the time of the shutdown. It then starts on the next node at once.
   * - If the function throws, the error is logged, and the function starts on another node, or on
   *   this node after a pause. If it keeps throwing, `node.status` reports `handler.failing`.
   * - While the data nodes are unreachable, the function runs nowhere, and `node.status` reports
   *   the problem `election.blocked`.
   * - The node that stands first leads, and would lead all of many elections. Pass `spread` to share
   *   them among the nodes.
   *
   * @param name - any string of 1 to 512 bytes.
   * @returns The function's result, once it has returned on this node without losing the lease or
   * stepping down. The function then starts on the next node, so **a function that should run on only one node must
   * not return before its signal aborts.** The node logs a warning if it returns while a worker, a served function or
   * the like that it has opened is still open.
   * @throws `RangeError` if this node already takes part in an election with this name.
   * @throws `CLOSED` if the node closes, or the reason of `signal` if it aborts, before the
   * function has returned. If you ignore the promise, these two errors do not count as unhandled
   * rejections.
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
          const lead = (leadership: Leadership) =>
            warnIfLeftOpen(client.context, `the function of the election "${name}"`, () =>
              run(leadership),
            );
          return campaigns.start(name, lead, options ?? {});
        } catch (error) {
          return Promise.reject(error);
        }
      };
      return Object.assign(elect, { close: () => campaigns.close() });
    },
  };
}
