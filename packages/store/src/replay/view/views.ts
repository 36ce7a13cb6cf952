import { MosaikError } from "@mosaik/primitives";
import { checkDefinition, checkOptions, closeOnAbort } from "@mosaik/primitives/internal";
import type { Streams } from "@mosaik/streams";
import type { ServiceContext, ServiceFactory } from "@mosaik/transport";
import type { KeyspaceClient } from "../../client/client.ts";
import type { Keyspace } from "../../client/keyspace.ts";
import { version } from "../../version.ts";
import {
  type ItemInfo,
  isEventLog,
  type LogViewDefinition,
  type StreamViewDefinition,
  type ViewDefinition,
} from "./define-view.ts";
import { type ReportedView, ViewsSection } from "./diagnostics.ts";
import type { AnyViewDefinition } from "./entries.ts";
import { LogView } from "./log-view.ts";
import { checkProducers, type FoldOptions, StreamView } from "./stream-view.ts";
import type { View } from "./view.ts";

/**
 * Creates the views service, for a node that you assemble with `composeNode`. A node from
 * `createNode` already has it as `node.views`.
 *
 * @example
 * ```ts
 * import { discovery, keyspaceClient, streams, views } from "mosaik/advanced";
 *
 * const services = { discovery: discovery(), streams: streams(), ...keyspaceClient(), views: views() };
 * ```
 */
export function views(): ServiceFactory<Views, { streams: Streams; data: Keyspace }> {
  return adaptedViews((definition) => definition);
}

type AdaptView = <Definition extends AnyViewDefinition<unknown>>(
  definition: Definition,
) => Definition;

/** The views service, which replaces each definition before it folds it. The test kit adds its checks that way. */
export function adaptedViews(
  adapt: AdaptView,
): ServiceFactory<Views, { streams: Streams; data: Keyspace }> {
  return {
    package: { name: "@mosaik/store", version },
    dependencies: ["streams", "data"],
    create: (context, { streams, data }) => new Views(context, streams, data.client, adapt),
  };
}

interface Folded {
  readonly view: View<unknown>;
  readonly identity: Pick<ReportedView, "name" | "version" | "from">;
}

/** Computes materialized views. Available as `node.views`. */
export class Views {
  readonly #context: ServiceContext;
  readonly #streams: Streams;
  readonly #client: KeyspaceClient;
  readonly #adapt: AdaptView;
  readonly #folded = new Map<string, Folded>();
  /** The views that are closed, and may still be saving their last checkpoint. */
  readonly #closing = new Set<Promise<void>>();
  #isClosed = false;

  /** @internal */
  constructor(context: ServiceContext, streams: Streams, client: KeyspaceClient, adapt: AdaptView) {
    this.#context = context;
    this.#streams = streams;
    this.#client = client;
    this.#adapt = adapt;
    context.diagnostics.addSection(ViewsSection, () => [...this.#folded.values()].map(report));
    // A terminating node closes no view, because its program still reads them.
    context.lifecycle.onTerminate("hand-over", () => {
      const views = [...this.#folded.values()].map(({ view }) => view);
      const saving = views.filter((view) => view instanceof LogView).map((view) => view.saveLast());
      return Promise.all([...saving, ...this.#closing]);
    });
  }

  /**
   * Computes a view of an event log on this node, and keeps it up to date. It begins with the first
   * event, or with the shared checkpoint if it has a `version`, and outlasts outages of the data nodes.
   *
   * A view of a live stream begins with the initial state and the recent items of each producer, and
   * needs no data node. It requires the option `producers`, which says whether they are parts or copies of
   * each other, and only such a view has the option `peers`.
   *
   * @returns The view, which cannot be read until `when.ready()` is met.
   * @throws `ALREADY_EXISTS` if this node already folds the view, `CLOSED` if the node is closed, and
   * `TypeError` if an option is missing or invalid.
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
  fold<From, Event, Value, Info, Part = Event>(
    definition: ViewDefinition<From, Event, Value, Info, Part>,
    ...options: Info extends ItemInfo
      ? [options: FoldOptions]
      : [options?: Pick<FoldOptions, "signal">]
  ): Info extends ItemInfo ? View<Value> : LogView<Value>;
  fold(
    definition: LogViewDefinition<unknown, unknown> | StreamViewDefinition<unknown, unknown>,
    options: Partial<FoldOptions> = {},
  ): View<unknown> {
    if (this.#isClosed) throw new MosaikError("CLOSED", "the views service is closed");
    checkDefinition(definition, "defineView");
    const ofStream = !isOfLog(definition) && { producers: true, peers: true };
    checkOptions("fold()", options, { signal: true, ...ofStream });
    if (ofStream) checkProducers(options.producers);
    const { signal, ...choice } = options as FoldOptions; // a view of a log uses only `signal`
    const { name, version, from } = definition;
    const id = `${version} ${name}`;
    // A reloaded module may have changed the view's functions.
    if (this.#context.lifecycle.hasHotReloads) void this.#folded.get(id)?.view.close();
    if (this.#folded.has(id)) {
      const message = `this node already folds the view "${name}"; use that one or close it first`;
      throw new MosaikError("ALREADY_EXISTS", message);
    }
    let aborting: Disposable | undefined;
    const onClose = (): void => {
      aborting?.[Symbol.dispose]();
      if (this.#folded.get(id)?.view === view) this.#folded.delete(id);
      if (!(view instanceof LogView)) return;
      const saving = view.saveLast().finally(() => this.#closing.delete(saving));
      this.#closing.add(saving);
    };
    const view: View<unknown> = isOfLog(definition)
      ? new LogView(this.#client, this.#adapt(definition), onClose)
      : new StreamView(
          this.#context,
          this.#streams,
          this.#client.discovery,
          this.#adapt(definition),
          choice,
          onClose,
        );
    const identity = { name, ...(version !== undefined && { version }), from: from.name };
    this.#folded.set(id, { view, identity });
    aborting = closeOnAbort(signal, view, this.#context.log);
    return view;
  }

  /** @internal Closes all views. `node.close()` calls this method for you. It is safe to call more than once. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#folded.values()].map(({ view }) => view.close()));
    await Promise.all(this.#closing);
  }
}

function isOfLog(definition: {
  readonly from: unknown;
}): definition is LogViewDefinition<unknown, unknown> {
  return isEventLog(definition.from);
}

function report({ view, identity }: Folded): ReportedView {
  return {
    ...identity,
    ready: view.when.ready().met,
    entries: view.unchecked.size,
    missed: view.missed,
    ...(view instanceof LogView && view.report()),
    ...(view.error && { error: view.error.code }),
  };
}
