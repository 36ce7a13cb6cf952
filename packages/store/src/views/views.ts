import { checkRule, type Discovery, safePredicate } from "@mosaik/discovery";
import {
  checkDefinition,
  checkInteger,
  checkOptions,
  type Digest,
  MosaikError,
} from "@mosaik/primitives";
import type { Service, ServiceFactory } from "@mosaik/transport";
import { ViewsSection } from "../diagnostics.ts";
import type { History } from "../history.ts";
import { peersByRole } from "../peers.ts";
import { version } from "../version.ts";
import type { CheckpointStorage } from "./checkpoint-storage.ts";
import type { ViewDefinition } from "./define-view.ts";
import { type FoldEnvironment, FoldedView, type FoldOptions, foldOptions } from "./folded-view.ts";
import { RemoteView, type ViewReadOptions } from "./remote-view.ts";
import type { View } from "./view.ts";
import { ViewServer } from "./view-server.ts";

/** Options of {@link views}. */
export interface ViewsOptions {
  /** Storage for the checkpoints of folds that are given none. Default: none. */
  readonly storage?: CheckpointStorage;
}

/**
 * Creates the views service for the `services` of a node: folds materialized views of streams, serves them to
 * other nodes, and reads those of others.
 *
 * @example
 * ```ts
 * import { views } from "@mosaik/store";
 *
 * console.log(views().dependencies); // [ 'discovery', 'history' ]
 * ```
 */
export function views(
  options: ViewsOptions = {},
): ServiceFactory<Views, { discovery: Discovery; history: History }> {
  checkOptions("views()", options, { storage: true });
  return {
    package: { name: "@mosaik/store", version },
    dependencies: ["discovery", "history"],
    create: (context, { discovery, history }) =>
      new Views({ context, discovery, history }, options),
  };
}

/** The views service of a node. */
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
   * Folds a view on this node. Starts with the state of another node that serves the view, or else with the
   * first retained item.
   *
   * @throws `ALREADY_EXISTS` if this node already folds the view, or `CLOSED`.
   */
  fold<Item, Value>(
    definition: ViewDefinition<Item, Value>,
    options: FoldOptions = {},
  ): View<Value> {
    this.#checkOpen();
    checkDefinition(definition, "defineView");
    const { id, name } = definition;
    // A reloaded module may fold in another way, so the view starts again.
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
   * Reads a view that other nodes fold and serve, without consuming its stream: receives all entries, then
   * changed ones. Uses another server if one fails.
   *
   * @throws `CLOSED`.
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

  /** Closes all views. Idempotent. */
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
