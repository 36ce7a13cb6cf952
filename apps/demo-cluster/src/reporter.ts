import type {
  Catalog,
  Consumer,
  LogView,
  Node,
  PeerPredicate,
  StreamDefinition,
  StreamWorker,
  SubscriptionInfo,
} from "mosaik";
import { Audit, sumOf } from "./audit.ts";
import type { Status } from "./contract.ts";
import type { LatestState } from "./latest.ts";
import type { LedgerGroup } from "./ledger.ts";
import { stateOf, type Total } from "./totals.ts";

/** A status is sent at least this often. */
const intervalMs = 500;
/** Interval between two checks for changes, which limits the precision of the story's figures. */
const checkIntervalMs = 50;

/** Anything that is stamped with the wall-clock time of its making. */
interface Stamped {
  readonly at: number;
}

/** The sending side of any stream. */
interface Sending {
  readonly definition: { readonly name: string };
  readonly consumers: readonly SubscriptionInfo[];
}

/** Collects the status of a node and sends it. */
export class Reporter {
  readonly #node: Node;
  readonly #consumers = new Map<Consumer<Stamped> | StreamWorker, Audit>();
  readonly #producers = new Set<Sending>();
  /** Sums of lags since the last status, by stream and producer. */
  readonly #lags = new Map<string, { sumMs: number; count: number }>();

  #offered = 0;
  #totals: LogView<Total> | undefined;
  #ledger: (() => Status["ledger"]) | undefined;
  #latest: LatestState | undefined;

  constructor(node: Node) {
    this.#node = node;
  }

  /** Reports on a producer from now on. */
  produces(producer: Sending): void {
    this.#producers.add(producer);
  }

  /** Reports on a membership from now on, and on what was acknowledged to this process. */
  keeps(
    group: LedgerGroup,
    acknowledged?: () => NonNullable<NonNullable<Status["ledger"]>["acknowledged"]>,
  ): void {
    this.#ledger = () => {
      const { role, term, applied } = group.status.value;
      const told = acknowledged?.();
      return { role, term, applied, ...(told === undefined ? {} : { acknowledged: told }) };
    };
  }

  /** Reports this state of the map of newest summaries from now on. */
  shares(latest: LatestState): void {
    this.#latest = latest;
  }

  /** Reports on a view from now on. */
  folds(totals: LogView<Total>): void {
    this.#totals = totals;
  }

  /** Counts an item that the node had to send. */
  offered(): void {
    this.#offered += 1;
  }

  /**
   * Reads a consumer to its end and checks the numbers of its items. The next item is read when `take` has
   * finished with the previous one.
   */
  async follow<Item extends Stamped>(
    consumer: Consumer<Item>,
    take: (item: Item, producer: string) => void | Promise<void>,
  ): Promise<void> {
    const audit = new Audit();
    this.#consumers.set(consumer, audit);
    for await (const delivery of consumer.deliveries()) {
      audit.add(delivery);
      if (delivery.kind === "gap") continue;
      this.#late(consumer.definition.name + delivery.producer, Date.now() - delivery.item.at);
      const taken = take(delivery.item, delivery.producer);
      if (taken !== undefined) await taken;
    }
  }

  /** Joins a consumer group of a stream, so that this node gets only some of the items, and measures their lag. */
  share<Item extends Stamped>(
    stream: StreamDefinition<Item, never>,
    { group, peers }: { readonly group: string; readonly peers: PeerPredicate },
  ): void {
    const worker = this.#node.streams.work(
      stream,
      group,
      (item, { producer }) => {
        this.#late(stream.name + producer, Date.now() - item.at);
      },
      { peers },
    );
    this.#consumers.set(worker, new Audit());
  }

  /** Calls `send` with the status after each change, and at regular intervals. */
  start(send: (status: Status) => void): Disposable {
    let sentAt = 0;
    let said: unknown[] = [];
    const look = (): void => {
      const facts = this.#facts();
      const news = facts.length !== said.length || facts.some((fact, at) => fact !== said[at]);
      if (!news && Date.now() - sentAt < intervalMs) return;
      said = facts;
      sentAt = Date.now();
      send(this.status());
    };
    const timer = setInterval(look, checkIntervalMs);
    return { [Symbol.dispose]: () => clearInterval(timer) };
  }

  /** The current status. Lags are those since the previous call. */
  status(): Status {
    const inputs = [...this.#consumers.keys()].flatMap((consumer) =>
      consumer.producers.map((subscription) => {
        const lag = this.#lags.get(consumer.definition.name + subscription.peer);
        return {
          ...figures(consumer.definition.name, subscription),
          ...(lag === undefined ? {} : { lagMs: Math.max(0, lag.sumMs / lag.count) }),
        };
      }),
    );
    this.#lags.clear();
    const ledger = this.#ledger?.();
    const latest = this.#latest;
    return {
      at: Date.now(),
      peers: [...this.#catalog.peers.keys()],
      inputs,
      outputs: [...this.#producers].flatMap((producer) =>
        producer.consumers.map((one) => figures(producer.definition.name, one)),
      ),
      offered: this.#offered,
      audit: sumOf([...this.#consumers.values()].map((audit) => audit.figures)),
      ...(ledger === undefined ? {} : { ledger }),
      ...(latest === undefined ? {} : { latest }),
      ...(this.#totals?.when.ready().met ? { totals: stateOf(this.#totals) } : {}),
    };
  }

  get #catalog(): Catalog {
    return this.#node.discovery.catalog.value;
  }

  #late(subscription: string, lagMs: number): void {
    const lag = this.#lags.get(subscription);
    if (lag === undefined) this.#lags.set(subscription, { sumMs: lagMs, count: 1 });
    else {
      lag.sumMs += lagMs;
      lag.count += 1;
    }
  }

  /** The values that cause a new report when they change. */
  #facts(): unknown[] {
    const facts: unknown[] = [this.#catalog];
    for (const consumer of this.#consumers.keys()) {
      // The first item tells that the subscription works.
      for (const one of consumer.producers) facts.push(one.peer, one.items > 0);
    }
    for (const producer of this.#producers) {
      for (const one of producer.consumers) facts.push(one.peer);
    }
    const ledger = this.#ledger?.();
    facts.push(ledger?.role, ledger?.term, this.#latest?.size);
    return facts;
  }
}

function figures(stream: string, of: SubscriptionInfo): Status["outputs"][number] {
  const { peer, items, dropped } = of;
  return { stream, peer, items, dropped };
}
