import { adaptLogger } from "@mosaik/primitives/internal";
import type { NodeHandle } from "@mosaik/transport";
import { libp2pLog } from "@mosaik/transport/libp2p";
import type { ServiceFactories } from "mosaik/advanced";
import {
  type AllOptions,
  checkNodeOptions,
  type ExtendedNode,
  type NodeOptions,
  type ServicesOption,
  startNode,
} from "./node.ts";

interface Shared {
  readonly starting: Promise<NodeHandle>;
  /** The options that the node was started with, each as text. */
  readonly settings: ReadonlyMap<string, string>;
}

/** The nodes are kept outside this module, which a bundler may evaluate again or copy into several bundles. */
const nodesKey = Symbol.for("mosaik.shared-nodes");

/**
 * Like {@link createNode}, but starts only one node per network in this process, however often you
 * call it. Use it with the hot reloads of Next.js and Vite, which run your modules again after each
 * edit.
 *
 * On a shared node, a module that runs again replaces what it started before:
 *
 * - `functions.serve()`, `queue.work()`, `streams.work()`, `streams.workBatches()`, `node.lead()`,
 *   `schedule()` and `views.fold()` gracefully close their predecessor of the same name, so **a
 *   shared node has one worker per queue**.
 * - `streams.produce()` and `groups.join()` reuse what already exists.
 * - A `beforeClose()` hook is replaced if you give it a `name`.
 * - Consumers and watches have no name, and are not replaced.
 *
 * The options of the first call apply. If later options differ, the node logs a warning that asks
 * for a restart. After the node has closed or has failed to start, the next call starts a new node.
 *
 * @throws The same errors as {@link createNode}.
 * @example
 * ```ts
 * const node = await sharedNode({ network: "shop", data: "memory" });
 *
 * // After an edit, this handler replaces the previous handler.
 * const Greet = defineFunction("greet", { input: z.string(), output: z.string() });
 * node.functions.serve(Greet, (name) => `Hello, ${name}`);
 *
 * await node.close(); // only at shutdown
 * ```
 */
export function sharedNode<const Added extends ServiceFactories | undefined = Record<never, never>>(
  options: NodeOptions & ServicesOption<Added>,
): Promise<ExtendedNode<Added>>;
export async function sharedNode(options: AllOptions): Promise<NodeHandle> {
  checkNodeOptions(options, "sharedNode");
  const global = globalThis as { [nodesKey]?: Map<string, Shared> }; // only this module uses the key
  global[nodesKey] ??= new Map();
  const nodes = global[nodesKey];
  const { network } = options;
  const settings = settingsOf(options);
  for (let shared = nodes.get(network); shared !== undefined; shared = nodes.get(network)) {
    const node = await shared.starting;
    if (!node.closing.aborted) {
      warnOfChanges(options, shared.settings, settings);
      return node;
    }
    // The folder and the ports must be free before the next node starts. A failure is reported to
    // whoever closed the node.
    await node.close().catch(() => {});
    if (nodes.get(network) === shared) nodes.delete(network);
  }
  const starting = startNode(options, { hasHotReloads: true });
  nodes.set(network, { starting, settings });
  starting.catch(() => nodes.delete(network));
  return starting;
}

/** These are objects or functions that each evaluation of a module creates anew, so they cannot be compared. */
const incomparable = ["log", "telemetry", "signal", "services", "transport", "admit"];

function settingsOf(options: AllOptions): Map<string, string> {
  const { system: _ports, ...tuning } = options.tuning ?? {};
  const given = Object.entries({ ...options, tuning }).filter(([, value]) => value !== undefined);
  return new Map(
    given.map(([name, value]) => [name, incomparable.includes(name) ? "" : JSON.stringify(value)]),
  );
}

function warnOfChanges(
  { log = libp2pLog() }: AllOptions,
  first: Shared["settings"],
  now: Shared["settings"],
): void {
  const names = new Set([...first.keys(), ...now.keys()]);
  const changed = [...names].filter((name) => first.get(name) !== now.get(name));
  if (changed.length === 0) return;
  const message =
    "sharedNode() keeps the node that is running, although its options have changed: restart the process to apply them";
  adaptLogger(log).child("node").warn(message, { changed });
}
