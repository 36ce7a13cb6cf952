import type { Process } from "@mosaik/simulator";
import type { Consumer, Producer } from "mosaik";
import { flag, type Name, names, type PredicateName, predicates, tag } from "./names.ts";
import { type Change, type MachinePlan, type Role, roles } from "./plan.ts";

/** How many ids of one kind an entry lists. */
const listedMax = 64;

/** The application in one process. Its handles are the truth against which the model judges all nodes. */
export class App {
  readonly process: Process;
  readonly consumers = new Map<Name, { consumer: Consumer<number>; peers: PredicateName }>();
  readonly producers = new Map<Name, Producer<number>>();
  /** The latest message of each topic that it has subscribed to. */
  readonly received = new Map<Name, number>();
  /** The names that it looks up in its catalog, and whose functions it wants to call. */
  readonly watched: readonly Name[];
  /** The functions for whose first handler it is waiting. */
  readonly awaited = new Set<Name>();
  /** The number of calls of `subscribe` that have not resolved. */
  subscribing = 0;
  isTagged = false;
  /** How many offers it has made or withdrawn. */
  changedOffers = 0;
  #flag: Disposable | undefined;
  readonly #closers: Record<Role, Map<Name, () => unknown>> = {
    producer: new Map(),
    consumer: new Map(),
    handler: new Map(),
    subscriber: new Map(),
    custom: new Map(),
  };

  constructor(process: Process, plan: MachinePlan) {
    const { dice } = process;
    this.process = process;
    this.watched = dice.sample(names, dice.pick([10, 80]));
    for (const role of roles) this.#resize(role, plan.sizes[role]);
    if (dice.chance(0.5)) this.change("tag");
    if (dice.chance(0.5)) this.change("flag");
  }

  get isActive(): boolean {
    const { isAlive, isPaused, isClosing } = this.process;
    return isAlive && !isPaused && !isClosing;
  }

  get isFlagged(): boolean {
    return this.#flag !== undefined;
  }

  has(role: Role, name: Name): boolean {
    return this.#closers[role].has(name);
  }

  /** Waits in the background for a handler of each function that it watches. */
  awaitFunctions(): void {
    for (const name of this.watched.filter((one) => !this.awaited.has(one))) {
      this.awaited.add(name);
      this.process.node.functions.when.available(name.function).then(
        () => this.awaited.delete(name),
        (error: unknown) => {
          if (this.isActive) throw error;
        },
      );
    }
  }

  /** Changes its entry, all in one turn of the event loop. */
  change(change: Change, role: Role = this.process.dice.pick(roles)): void {
    const { dice, node } = this.process;
    const held = [...this.#closers[role].keys()];
    switch (change) {
      case "single":
        return this.#toggle(role, dice.pick(names));
      case "burst": {
        const count = dice.pick([listedMax - 1, listedMax, listedMax + 1, 100, names.length]);
        for (const name of dice.sample(names, count)) this.#toggle(role, name);
        return;
      }
      case "cross-limit": {
        const beyond = dice.pick([0, 0, 1, 20]);
        const isAbove = held.length > listedMax;
        return this.#resize(role, isAbove ? listedMax - beyond : listedMax + 1 + beyond);
      }
      case "offer-again":
        for (const name of dice.sample(held, dice.pick([1, 5, 40]))) {
          this.#toggle(role, name);
          this.#toggle(role, name);
        }
        return;
      case "tag":
        this.isTagged = !this.isTagged;
        return this.isTagged ? node.discovery.addTags(tag) : node.discovery.removeTags(tag);
      case "flag":
        this.#flag?.[Symbol.dispose]();
        this.#flag = this.isFlagged ? undefined : node.discovery.offer(flag.kind, flag.id);
        return;
    }
  }

  #resize(role: Role, size: number): void {
    const missing = size - this.#closers[role].size;
    const candidates = names.filter((name) => this.has(role, name) === missing < 0);
    for (const name of this.process.dice.sample(candidates, Math.abs(missing)))
      this.#toggle(role, name);
  }

  #toggle(role: Role, name: Name): void {
    const closers = this.#closers[role];
    const close = closers.get(name);
    this.changedOffers++;
    if (close === undefined) closers.set(name, this.#open(role, name));
    else {
      closers.delete(name);
      void close();
    }
  }

  /** Takes a role, and returns the function that gives it up. */
  #open(role: Role, name: Name): () => unknown {
    const { node, dice } = this.process;
    switch (role) {
      case "producer": {
        const { allow } = name;
        const options = allow === "all" ? {} : { allow: predicates[allow] };
        const producer = node.streams.produce(name.stream, options);
        this.producers.set(name, producer);
        return () => {
          this.producers.delete(name);
          return producer.close();
        };
      }
      case "consumer": {
        const peers = dice.chance(0.6)
          ? "all"
          : dice.pick(["tag", "flag", "no flag", "even number of streams"]);
        const options = peers === "all" ? {} : { peers: predicates[peers] };
        const consumer = node.streams.consume(name.stream, options);
        this.consumers.set(name, { consumer, peers });
        return () => {
          this.consumers.delete(name);
          return consumer.close();
        };
      }
      case "handler": {
        const served = node.functions.serve(name.function, () => node.peer);
        return () => served.close();
      }
      case "subscriber":
        return this.#subscribe(name);
      case "custom": {
        const offer = node.discovery.offer("offers.custom", name.id);
        return () => offer[Symbol.dispose]();
      }
    }
  }

  #subscribe(name: Name): () => void {
    const ending = new AbortController();
    const { signal } = ending;
    this.subscribing++;
    void this.process.node.topics
      .subscribe(name.topic, "round", {
        signal,
        onMessage: ({ value }) => void this.received.set(name, value),
        onGap: () => {}, // messages are published only while the network is calm
      })
      .catch((error: unknown) => {
        if (!signal.aborted && this.isActive) throw error;
      })
      .finally(() => this.subscribing--);
    return () => ending.abort();
  }
}
