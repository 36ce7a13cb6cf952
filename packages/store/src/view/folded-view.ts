import type { PeerPredicate, PeerRule } from "@mosaik/discovery";
import {
  Deadline,
  type Digest,
  OncePerTurn,
  type OptionNames,
  type StreamId,
} from "@mosaik/primitives";
import { itemBytesMax } from "@mosaik/streams/advanced";
import { frameHeaderBytes } from "@mosaik/transport/advanced";
import { type NodeEnvironment, repairGapTimeoutMs, snapshotWaitMs } from "../history/config.ts";
import type { History } from "../history/history.ts";
import type { PeersByRole } from "../history/peers.ts";
import { PositionWithRuns, reaches } from "../history/position.ts";
import type { HistoryConsumer } from "../history/replay/history-consumer.ts";
import type { CheckpointStorage } from "./checkpoint-storage.ts";
import type { ViewDefinition } from "./define-view.ts";
import { Fold } from "./fold.ts";
import { ViewClient } from "./remote-view.ts";
import { View } from "./view.ts";
import { ViewCheckpoints } from "./view-checkpoints.ts";
import type { ServedView, ViewOffer, ViewServer } from "./view-server.ts";
import { encodeEntry, type ViewState } from "./view-state.ts";

/** The services on which folded views depend. */
export interface FoldEnvironment extends NodeEnvironment {
  readonly history: History;
}

/** Options of {@link Views.fold}. */
export interface FoldOptions {
  /**
   * Decides which peers may read the view from this node or start their own fold from its state, in
   * addition to `allow.read` of the definition. With `false`, the view is not served at all.
   * Default: all peers that the definition allows.
   */
  readonly allow?: PeerRule | false;
  /**
   * The peers that the fold gets its data from. A single function must accept both the producers
   * and the nodes that serve a history or a state of the view. Use `{ produce, serve }` to choose
   * them separately. Default: all peers, including this node.
   */
  readonly peers?: PeerPredicate | PeersByRole;
  /**
   * Where to keep the checkpoint, which is written ten seconds after a change and when the view
   * closes. The next fold of the same definition continues from the checkpoint. If the storage
   * fails, the error is logged and the view continues without checkpoints. `"memory"` turns
   * checkpoints off. Default: on disk if the node was created with a `dir`, and off otherwise.
   */
  readonly storage?: CheckpointStorage | "memory";
  /** Advanced settings. */
  readonly tuning?: {
    /**
     * How long a new fold waits for the state of a node that serves the view before it starts from
     * the first retained item, in milliseconds. With 0, it does not ask other nodes. Default:
     * 2,000.
     */
    readonly snapshotWaitMs?: number;
  };
}

export const foldOptions: OptionNames<FoldOptions> = {
  allow: true,
  peers: true,
  storage: true,
  tuning: true,
};

/** The options of a fold after they were checked. */
type FoldSettings = Omit<FoldOptions, "peers"> & { readonly peers: PeersByRole };

/** A view that this node folds. */
export class FoldedView<Item, Value> extends View<Value> {
  protected override readonly kind = "folded";
  readonly #environment: FoldEnvironment;
  readonly #server: ViewServer;
  readonly #definition: ViewDefinition<Item, Value>;
  readonly #options: FoldSettings;
  readonly #fold: Fold<Item, Value>;
  readonly #onClose: () => void;
  /** The keys of the entries that could not be sent, so that each is logged once. */
  readonly #omitted = new Set<string>();
  #replay: HistoryConsumer<Item> | undefined;
  /** Receives the first state from another node. */
  #client: ViewClient<Value> | undefined;
  #offer: ViewOffer | undefined;
  #repair: ViewRepair<Item, Value> | undefined;
  #checkpoints: ViewCheckpoints<Item, Value> | undefined;
  /** Set while folding is suspended, because a better state is about to replace the current one. */
  #pause: { readonly over: Promise<void>; readonly end: () => void } | undefined;
  /** One publication for all items that are folded in a turn of the event loop. */
  readonly #nextPublication: OncePerTurn;
  #closed = false;

  constructor(
    environment: FoldEnvironment,
    server: ViewServer,
    definition: ViewDefinition<Item, Value>,
    options: FoldSettings,
    onClose: () => void,
  ) {
    super(definition);
    this.#nextPublication = new OncePerTurn(environment.context.clock, () => this.#publishFolded());
    this.#environment = environment;
    this.#server = server;
    this.#definition = definition;
    this.#options = options;
    this.#onClose = onClose;
    const log = environment.context.log.child(definition.name);
    this.#fold = new Fold(definition, (error) =>
      log.error("key() or reduce() threw an error; the item is ignored", { error }),
    );
    const { storage } = options;
    if (storage === undefined || storage === "memory") this.#start();
    else {
      const { clock, meter } = environment.context;
      const state = (): ViewState<Value> => this.#fold.snapshot();
      this.#checkpoints = new ViewCheckpoints({ storage, definition, clock, log, meter, state });
      void this.#startFromCheckpoint(this.#checkpoints);
    }
  }

  protected override get lag(): number | undefined {
    return this.#replay?.lag;
  }

  override async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClose();
    this.#client?.close();
    this.#repair?.close();
    this.#pause?.end();
    this.#offer?.[Symbol.dispose]();
    await this.#replay?.close();
    await this.#checkpoints?.close();
    this.end();
  }

  async #startFromCheckpoint(checkpoints: ViewCheckpoints<Item, Value>): Promise<void> {
    const state = await checkpoints.load();
    if (this.#closed) return;
    if (state === undefined) return this.#start();
    this.#replaceState(state);
    this.#run();
    this.#updateRepair();
  }

  /** Waits a short time for the state of another node, then starts to fold. */
  #start(): void {
    const waitMs = this.#options.tuning?.snapshotWaitMs ?? snapshotWaitMs;
    if (waitMs === 0) return this.#run();
    let isOver = false;
    const start = (state?: ViewState<Value>): void => {
      if (isOver || this.#closed) return;
      isOver = true;
      timer.cancel();
      client.close();
      if (state !== undefined) this.#replaceState(state);
      this.#run();
    };
    const client = new ViewClient<Value>({
      environment: this.#environment,
      definition: this.#definition,
      servers: this.#trustedServers,
      // Continuing from a state that lacks an entry would give that entry a wrong value.
      onState: (state) => start(state.omitted?.size ? undefined : state),
    });
    this.#client = client;
    const timer = this.#environment.context.clock.after(waitMs, () => start());
  }

  get #trustedServers(): PeerPredicate {
    return this.#options.peers.serve ?? (() => true);
  }

  #replaceState(state: ViewState<Value>): void {
    this.#fold.restore(state);
    this.publish(this.#fold.snapshot(), "all");
    this.#checkpoints?.changed();
  }

  /** Folds the stream from the current version on. */
  #run(): void {
    const { peers, allow } = this.#options;
    const { version, left = [] } = this.#fold.snapshot();
    const replay = this.#environment.history.consume(this.#definition.from, {
      start: { position: new PositionWithRuns(version, left) },
      own: true,
      ...((peers.produce ?? peers.serve) && { peers }),
    });
    this.#replay = replay;
    void this.#read(replay);
    void this.#setReadyWhenLive(replay, () => {
      if (allow === false) return;
      this.#offer = this.#server.serve(this.#definition, this.#served(), allow);
    });
  }

  async #read(replay: HistoryConsumer<Item>): Promise<void> {
    for await (const delivery of replay.deliveries()) {
      await this.#pause?.over;
      if (this.#closed) return;
      this.#fold.take(delivery);
      if (delivery.kind === "gap" && delivery.reason === "late") {
        this.#repair?.close(); // a new one looks at once
        this.#repair = undefined;
      }
      this.#nextPublication.schedule();
    }
  }

  /** Becomes ready once the known items are folded, or after a timeout if there is no producer. */
  async #setReadyWhenLive(replay: HistoryConsumer<Item>, then: () => void): Promise<void> {
    const { clock } = this.#environment.context;
    using deadline = new Deadline(clock, snapshotWaitMs);
    await replay.when.live({ signal: deadline.signal }).then(
      () => {},
      () => {},
    );
    if (this.#closed) return;
    this.setReady();
    then();
  }

  #served(): ServedView {
    const state = (): ViewState<Value> => this.state;
    return {
      get keys() {
        return [...state().entries.entries()].map(([key]) => key);
      },
      get version() {
        return state().version;
      },
      get left() {
        return state().left ?? [];
      },
      get missed() {
        return state().missed;
      },
      frameOf: (key) => this.#frameOf(key),
    };
  }

  /** The frame of an entry for readers. If its value cannot be sent, they are told so, and get all other entries. */
  #frameOf(key: string): Uint8Array {
    const { codec, name } = this.#definition;
    let facts: { readonly bytes: number } | { readonly error: unknown };
    try {
      const frame = encodeEntry({ key, value: this.state.entries.get(key) }, codec);
      const bytes = frame.byteLength - frameHeaderBytes;
      if (bytes <= itemBytesMax) {
        this.#omitted.delete(key);
        return frame;
      }
      facts = { bytes };
    } catch (error) {
      facts = { error };
    }
    if (!this.#omitted.has(key)) {
      const message = `readers of the view do not get an entry, because it exceeds ${itemBytesMax} bytes or cannot be encoded: make its value smaller, or correct it`;
      this.#environment.context.log.child(name).warn(message, { key, ...facts });
    }
    this.#omitted.add(key);
    return encodeEntry({ key, value: undefined, isOmitted: true }, codec);
  }

  #publishFolded(): void {
    if (this.#closed) return;
    const changed = this.#fold.takeChanged();
    this.publish(this.#fold.snapshot(), changed);
    this.#checkpoints?.changed();
    this.#offer?.changed(changed);
    this.#updateRepair();
  }

  /** Looks for a better state while items are missing in this one. */
  #updateRepair(): void {
    if (this.#fold.missed === 0) {
      this.#repair?.close();
      this.#repair = undefined;
      return;
    }
    this.#repair ??= new ViewRepair({
      environment: this.#environment,
      definition: this.#definition,
      producers: this.#options.peers.produce,
      servers: this.#trustedServers,
      missed: () => this.#fold.missed,
      onState: (state) => this.#considerState(state),
    });
  }

  /**
   * Replaces the current state with a state that misses fewer items, as soon as the new state
   * contains everything that has been folded here. Folding pauses briefly so that the new state can
   * catch up. Items that the new state already contains are skipped afterwards.
   */
  #considerState(state: ViewState<Value>): void {
    if (this.#closed || this.#fold.missedIn(state) >= this.#fold.missed) return;
    this.#pause ??= this.#startPause();
    if (!reaches(state.version, this.#fold.version)) return;
    const before = [...this.state.entries.keys()];
    this.#replaceState(state);
    this.#offer?.changed(new Set([...before, ...state.entries.keys()]));
    this.#pause.end();
    this.#updateRepair();
  }

  #startPause(): { readonly over: Promise<void>; readonly end: () => void } {
    const { promise: over, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      timer.cancel();
      this.#pause = undefined;
      resolve();
    };
    const timer = this.#environment.context.clock.after(snapshotWaitMs, end);
    return { over, end };
  }
}

interface ViewRepairInit<Item, Value> {
  readonly environment: FoldEnvironment;
  readonly definition: ViewDefinition<Item, Value>;
  readonly producers: PeerPredicate | undefined;
  readonly servers: PeerPredicate;
  /** Returns the number of items that are missing in the current state. */
  readonly missed: () => number;
  /** Called with states in which fewer items are missing. */
  readonly onState: (state: ViewState<Value>) => void;
}

/**
 * Looks for a state of a view with fewer missing items: asks the nodes that serve the view, and folds the
 * stream again from its start, now and whenever the nodes that serve or retain it change.
 */
class ViewRepair<Item, Value> {
  readonly #init: ViewRepairInit<Item, Value>;
  readonly #catalogListener: Disposable;
  #servers = "";
  #histories: string | undefined;
  #client: ViewClient<Value> | undefined;
  #replay: HistoryConsumer<Item> | undefined;
  #closed = false;

  constructor(init: ViewRepairInit<Item, Value>) {
    this.#init = init;
    const { discovery, context } = init.environment;
    this.#catalogListener = discovery.catalog.subscribe(() => this.#review());
    context.clock.soon(() => this.#review());
  }

  close(): void {
    this.#closed = true;
    this.#catalogListener[Symbol.dispose]();
    this.#client?.close();
    void this.#replay?.close();
  }

  #review(): void {
    if (this.#closed) return;
    const { definition } = this.#init;
    const servers = this.#otherPeers("view.server", definition.id);
    const histories = this.#otherPeers("stream.history", definition.from.id);
    if (servers !== this.#servers) this.#askServers();
    if (histories !== this.#histories) void this.#foldAgain();
    this.#servers = servers;
    this.#histories = histories;
  }

  /** The other nodes with an offer, as a text that can be compared. */
  #otherPeers(kind: string, id: Digest | StreamId): string {
    const { discovery, context } = this.#init.environment;
    const peers = discovery.catalog.value.offering(kind, id).map(({ peer }) => peer);
    return peers
      .filter((peer) => peer !== context.peer)
      .sort()
      .join();
  }

  #askServers(): void {
    const { environment, definition, servers, missed, onState } = this.#init;
    const { peer: self } = environment.context;
    this.#client?.close();
    const client = new ViewClient<Value>({
      environment,
      definition,
      servers: (info) => info.peer !== self && servers(info),
      onState: (state) => {
        if (state.missed < missed() && !state.omitted?.size) onState(state);
        else client.close(); // until other nodes serve the view
      },
    });
    this.#client = client;
  }

  async #foldAgain(): Promise<void> {
    const { environment, definition, producers, servers, missed, onState } = this.#init;
    await this.#replay?.close();
    if (this.#closed) return;
    const fold = new Fold(definition, () => {}); // errors were logged by the first fold
    const replay = environment.history.consume(definition.from, {
      start: "first",
      own: true,
      tuning: { gapTimeoutMs: repairGapTimeoutMs },
      peers: { ...(producers && { produce: producers }), serve: servers },
    });
    this.#replay = replay;
    const offerState = (): void => {
      const isLive = replay.lag === 0 && replay.when.live().met;
      if (isLive && fold.missed < missed()) onState(fold.snapshot());
    };
    replay.when.live().then(offerState, () => {}); // rejects if the replay is closed before
    for await (const delivery of replay.deliveries()) {
      fold.take(delivery);
      if (fold.missed >= missed()) break;
      offerState();
    }
    await replay.close();
  }
}
