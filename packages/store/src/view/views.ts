import { checkRule, type Discovery, safePredicate } from "@mosaik/discovery";
import {
  checkDefinition,
  checkInteger,
  checkOptions,
  type Digest,
  MosaikError,
} from "@mosaik/primitives";
import type { Service, ServiceFactory } from "@mosaik/transport";
import { ViewsSection } from "../history/diagnostics.ts";
import type { History } from "../history/history.ts";
import { peersByRole } from "../history/peers.ts";
import { version } from "../version.ts";
import type { CheckpointStorage } from "./checkpoint-storage.ts";
import type { ViewDefinition } from "./define-view.ts";
import { type FoldEnvironment, FoldedView, type FoldOptions, foldOptions } from "./folded-view.ts";
import { RemoteView, type ViewReadOptions } from "./remote-view.ts";
import type { View } from "./view.ts";
import { ViewServer } from "./view-server.ts";

/** Options of {@link views}. */
export interface ViewsOptions {
  /**
   * The checkpoint storage for folds that have no `storage` option of their own. Default: no
   * checkpoints are written.
   */
  readonly storage?: CheckpointStorage;
}

/**
 * Creates the views service, for a node that you assemble with `composeNode`. The service needs
 * `discovery` and `history`. A node from `createNode` already has it as `node.views`.
 *
 * @throws `TypeError` if an option is unknown.
 * @example
 * ```ts
 * import { checkpointFiles } from "@mosaik/store/history/node";
 *
 * // Pass these to composeNode() together with discovery, streams and history.
 * const services = { views: views({ storage: checkpointFiles("./checkpoints") }) };
 * ```
 */
export function views(
  options: ViewsOptions = {},
): ServiceFactory<Views, { discovery: Discovery; history: History }> {
  checkOptions("views()", options, { storage: true });
  return {
    package: { name: "@mosaik/store/history", version },
    dependencies: ["discovery", "history"],
    create: (context, { discovery, history }) =>
      new Views({ context, discovery, history }, options),
  };
}

/** Computes materialized views, and reads the views of other nodes. Available as `node.views`. */
export class Views implements Service {
  readonly #environment: FoldEnvironment;
  readonly #options: ViewsOptions;
  readonly #server: ViewServer;
  readonly #folded = new Map<Digest, Pick<View<unknown>, "close">>();
  readonly #open = new Set<Pick<View<unknown>, "describe" | "close">>();
  #closing: Promise<void> | undefined;

  constructor(environment: FoldEnvironment, options: ViewsOptions = {}) {
    this.#environment = environment;
    this.#options = options;
    this.#server = new ViewServer(environment);
    environment.context.diagnostics.addSection(ViewsSection, () =>
      Object.fromEntries([...this.#open].map((view) => view.describe())),
    );
  }

  /**
   * Computes a view on this node, keeps it up to date, and serves it to other nodes. The fold
   * continues from its checkpoint if it has one. Otherwise it starts from the state of another node
   * that serves the view, or from the first retained item.
   *
   * @returns The view, which is empty until `when.ready()` is met.
   * @throws `ALREADY_EXISTS` if this node already folds the view.
   * @throws `CLOSED` if the node is closed.
   * @throws `TypeError` or `RangeError` if an option is invalid.
   * @example
   * ```ts
   * const view = node.views.fold(Revenue);
   *
   * async function revenueOf(city: string) {
   *   await view.when.ready();
   *   return view.get(city) ?? 0;
   * }
   * ```
   */
  fold<Item, Value>(
    definition: ViewDefinition<Item, Value>,
    options: FoldOptions = {},
  ): View<Value> {
    this.#checkOpen();
    checkDefinition(definition, "defineView");
    const { id, name } = definition;
    // A reloaded module may have changed the fold's functions, so the view starts again.
    if (this.#environment.context.lifecycle.hasHotReloads) void this.#folded.get(id)?.close();
    if (this.#folded.has(id)) {
      const message = `this node already folds the view "${name}"; use that one or close it first`;
      throw new MosaikError("ALREADY_EXISTS", message);
    }
    checkOptions("fold()", options, foldOptions);
    checkOptions("tuning", options.tuning, { snapshotWaitMs: true });
    checkInteger("tuning.snapshotWaitMs", options.tuning?.snapshotWaitMs ?? 0, 0);
    if (options.allow !== false) checkRule("allow", options.allow);
    const peers = peersByRole(options.peers, this.#environment.context.log.child(name));
    const safe = { ...this.#options, ...options, peers };
    const view = new FoldedView(this.#environment, this.#server, definition, safe, () => {
      this.#folded.delete(id);
      this.#open.delete(view);
    });
    this.#folded.set(id, view);
    this.#open.add(view);
    return view;
  }

  /**
   * Keeps a local copy of a view that other nodes fold, without consuming the stream. The copy
   * receives all entries once, and then the changes. If its server fails, it switches to another
   * server.
   *
   * @returns The view, which is empty until `when.ready()` is met.
   * @throws `CLOSED` if the node is closed.
   * @throws `TypeError` if an option is invalid.
   * @example
   * ```ts
   * const view = node.views.read(Revenue); // another node calls views.fold(Revenue)
   *
   * async function revenueOf(city: string) {
   *   await view.when.ready({ signal: AbortSignal.timeout(5_000) });
   *   return view.get(city) ?? 0;
   * }
   * ```
   */
  read<Item, Value>(
    definition: ViewDefinition<Item, Value>,
    options: ViewReadOptions = {},
  ): View<Value> {
    this.#checkOpen();
    checkDefinition(definition, "defineView");
    checkOptions("views.read()", options, { peers: true });
    const { peers } = options;
    checkRule("peers", peers);
    const log = this.#environment.context.log.child(definition.name);
    const safe = peers === undefined ? {} : { peers: safePredicate(peers, log) };
    const view = new RemoteView(this.#environment, definition, safe, () => this.#open.delete(view));
    this.#open.add(view);
    return view;
  }

  /**
   * Closes all views. `node.close()` calls this method for you. It is safe to call more than once.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await Promise.all([...this.#open].map((view) => view.close()));
    this.#server.close();
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) {
      throw new MosaikError("CLOSED", "the views service is closed");
    }
  }
}
