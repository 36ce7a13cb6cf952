import type { Discovery } from "@mosaik/discovery";
import { checkDefinition, checkOptions, type Digest, MosaikError } from "@mosaik/primitives";
import type { Service, ServiceFactory } from "@mosaik/transport";
import type { History } from "../history/history.ts";
import { version } from "../version.ts";
import type { CheckpointStorage } from "./checkpoint-storage.ts";
import type { ViewDefinition } from "./define-view.ts";
import { ViewsSection } from "./diagnostics.ts";
import { type FoldEnvironment, FoldedView, type FoldOptions, foldOptions } from "./folded-view.ts";
import { peersByRole } from "./peers.ts";
import type { View } from "./view.ts";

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
 * import { views } from "@mosaik/store/views";
 * import { checkpointFiles } from "@mosaik/store/views/node";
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
    package: { name: "@mosaik/store", version },
    dependencies: ["discovery", "streams"],
    create: (context, { discovery, history }) =>
      new Views({ context, discovery, history }, options),
  };
}

/** Computes materialized views. Available as `node.views`. */
export class Views implements Service {
  readonly #environment: FoldEnvironment;
  readonly #options: ViewsOptions;
  readonly #folded = new Map<Digest, Pick<View<unknown>, "describe" | "close">>();
  #closing: Promise<void> | undefined;

  constructor(environment: FoldEnvironment, options: ViewsOptions = {}) {
    this.#environment = environment;
    this.#options = options;
    environment.context.diagnostics.addSection(ViewsSection, () =>
      Object.fromEntries([...this.#folded.values()].map((view) => view.describe())),
    );
  }

  /**
   * Computes a view on this node and keeps it up to date. The fold continues from its checkpoint if
   * it has one. Otherwise it starts from the first retained item.
   *
   * @returns The view, which is empty until `when.ready()` is met.
   * @throws `ALREADY_EXISTS` if this node already folds the view.
   * @throws `CLOSED` if the node is closed.
   * @throws `TypeError` if an option is invalid.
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
    const peers = peersByRole(options.peers, this.#environment.context.log.child(name));
    const safe = { ...this.#options, ...options, peers };
    const view = new FoldedView(this.#environment, definition, safe, () => this.#folded.delete(id));
    this.#folded.set(id, view);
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
    await Promise.all([...this.#folded.values()].map((view) => view.close()));
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) {
      throw new MosaikError("CLOSED", "the views service is closed");
    }
  }
}
