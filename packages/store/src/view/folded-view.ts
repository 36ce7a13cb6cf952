import type { PeerPredicate } from "@mosaik/discovery";
import { Deadline, OncePerTurn, type OptionNames } from "@mosaik/primitives";
import type { History } from "../history/history.ts";
import type { HistoryConsumer } from "../history/replay/history-consumer.ts";
import type { CheckpointStorage } from "./checkpoint-storage.ts";
import { type NodeEnvironment, readyWaitMs, repairGapTimeoutMs, repairPauseMs } from "./config.ts";
import type { ViewDefinition } from "./define-view.ts";
import { Fold } from "./fold.ts";
import type { PeersByRole } from "./peers.ts";
import { PositionWithRuns, reaches } from "./position.ts";
import { View } from "./view.ts";
import { ViewCheckpoints } from "./view-checkpoints.ts";
import type { ViewState } from "./view-state.ts";

/** The services on which folded views depend. */
export interface FoldEnvironment extends NodeEnvironment {
  readonly history: History;
}

/** Options of {@link Views.fold}. */
export interface FoldOptions {
  /**
   * The peers that the fold gets its data from. A single function must accept both the producers
   * and the nodes that serve a history. Use `{ produce, serve }` to choose them separately.
   * Default: all peers, including this node.
   */
  readonly peers?: PeerPredicate | PeersByRole;
  /**
   * Where to keep the checkpoint, which is written ten seconds after a change and when the view
   * closes. The next fold of the same definition continues from the checkpoint. If the storage
   * fails, the error is logged and the view continues without checkpoints. `"memory"` turns
   * checkpoints off. Default: on disk if the node was created with a `dir`, and off otherwise.
   */
  readonly storage?: CheckpointStorage | "memory";
}

export const foldOptions: OptionNames<FoldOptions> = {
  peers: true,
  storage: true,
};

/** The options of a fold after they were checked. */
type FoldSettings = Omit<FoldOptions, "peers"> & { readonly peers: PeersByRole };

/** A view that this node folds. */
export class FoldedView<Item, Value> extends View<Value> {
  readonly #environment: FoldEnvironment;
  readonly #definition: ViewDefinition<Item, Value>;
  readonly #options: FoldSettings;
  readonly #fold: Fold<Item, Value>;
  readonly #onClose: () => void;
  #replay: HistoryConsumer<Item> | undefined;
  #repair: ViewRepair<Item, Value> | undefined;
  #checkpoints: ViewCheckpoints<Item, Value> | undefined;
  /** Set while folding is suspended, because a better state is about to replace the current one. */
  #pause: { readonly over: Promise<void>; readonly end: () => void } | undefined;
  /** One publication for all items that are folded in a turn of the event loop. */
  readonly #nextPublication: OncePerTurn;
  #closed = false;

  constructor(
    environment: FoldEnvironment,
    definition: ViewDefinition<Item, Value>,
    options: FoldSettings,
    onClose: () => void,
  ) {
    super(definition);
    this.#nextPublication = new OncePerTurn(environment.context.clock, () => this.#publishFolded());
    this.#environment = environment;
    this.#definition = definition;
    this.#options = options;
    this.#onClose = onClose;
    const log = environment.context.log.child(definition.name);
    this.#fold = new Fold(definition, (error) =>
      log.error("key() or reduce() threw an error; the item is ignored", { error }),
    );
    const { storage } = options;
    if (storage === undefined || storage === "memory") this.#run();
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
    this.#repair?.close();
    this.#pause?.end();
    await this.#replay?.close();
    await this.#checkpoints?.close();
    this.end();
  }

  async #startFromCheckpoint(checkpoints: ViewCheckpoints<Item, Value>): Promise<void> {
    const state = await checkpoints.load();
    if (this.#closed) return;
    if (state === undefined) return this.#run();
    this.#replaceState(state);
    this.#run();
    this.#updateRepair();
  }

  #replaceState(state: ViewState<Value>): void {
    this.#fold.restore(state);
    this.publish(this.#fold.snapshot(), "all");
    this.#checkpoints?.changed();
  }

  /** Folds the stream from the current version on. */
  #run(): void {
    const { peers } = this.#options;
    const { version, left = [] } = this.#fold.snapshot();
    const replay = this.#environment.history.consume(this.#definition.from, {
      start: { position: new PositionWithRuns(version, left) },
      own: true,
      ...((peers.produce ?? peers.serve) && { peers }),
    });
    this.#replay = replay;
    void this.#read(replay);
    void this.#setReadyWhenLive(replay);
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
  async #setReadyWhenLive(replay: HistoryConsumer<Item>): Promise<void> {
    const { clock } = this.#environment.context;
    using deadline = new Deadline(clock, readyWaitMs);
    await replay.when.live({ signal: deadline.signal }).then(
      () => {},
      () => {},
    );
    if (this.#closed) return;
    this.setReady();
  }

  #publishFolded(): void {
    if (this.#closed) return;
    const changed = this.#fold.takeChanged();
    this.publish(this.#fold.snapshot(), changed);
    this.#checkpoints?.changed();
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
      peers: this.#options.peers,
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
    this.#replaceState(state);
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
    const timer = this.#environment.context.clock.after(repairPauseMs, end);
    return { over, end };
  }
}

interface ViewRepairInit<Item, Value> {
  readonly environment: FoldEnvironment;
  readonly definition: ViewDefinition<Item, Value>;
  readonly peers: PeersByRole;
  /** Returns the number of items that are missing in the current state. */
  readonly missed: () => number;
  /** Called with states in which fewer items are missing. */
  readonly onState: (state: ViewState<Value>) => void;
}

/**
 * Looks for a state of a view with fewer missing items: folds the stream again from its start, now
 * and whenever the nodes that retain it change.
 */
class ViewRepair<Item, Value> {
  readonly #init: ViewRepairInit<Item, Value>;
  readonly #catalogListener: Disposable;
  #histories: string | undefined;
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
    void this.#replay?.close();
  }

  #review(): void {
    if (this.#closed) return;
    const histories = this.#otherHistories();
    if (histories !== this.#histories) void this.#foldAgain();
    this.#histories = histories;
  }

  /** The other nodes that retain the stream, as a text that can be compared. */
  #otherHistories(): string {
    const { definition, environment } = this.#init;
    return environment.discovery.catalog.value
      .offering("stream.history", definition.from.id)
      .map(({ peer }) => peer)
      .filter((peer) => peer !== environment.context.peer)
      .sort()
      .join();
  }

  async #foldAgain(): Promise<void> {
    const { environment, definition, peers, missed, onState } = this.#init;
    await this.#replay?.close();
    if (this.#closed) return;
    const fold = new Fold(definition, () => {}); // errors were logged by the first fold
    const replay = environment.history.consume(definition.from, {
      start: "first",
      own: true,
      tuning: { gapTimeoutMs: repairGapTimeoutMs },
      ...((peers.produce ?? peers.serve) && { peers }),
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
