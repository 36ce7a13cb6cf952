import type { Discovery } from "@mosaik/discovery";
import { abortable, type Clock, isMosaikError, sleep } from "@mosaik/primitives";
import type { Dice } from "@mosaik/simulator";
import type {
  BlockStorage,
  CheckpointStorage,
  History,
  HistoryStatus,
  Views,
} from "@mosaik/store/history";
import type { ItemRun, Producer, Streams } from "@mosaik/streams";
import type { NodeHandle } from "@mosaik/transport";
import type { Command, Event, Observation } from "./events.ts";
import {
  chanceOf,
  couponFilter,
  isPoison,
  type Order,
  Orders,
  OutdatedOrders,
  orderOf,
  sight,
  Tallies,
} from "./orders.ts";
import type {
  ConsumerRole,
  KeeperRole,
  MemberRole,
  ProducerRole,
  ReplayRole,
  Role,
  ViewRole,
} from "./plan.ts";

export type Node = NodeHandle & {
  readonly discovery: Discovery;
  readonly streams: Streams;
  readonly history: History;
  readonly views: Views;
};

/** What a program needs of its process, which is simulated or real. */
export interface Surroundings {
  readonly process: number;
  /** Counts the starts of the process. */
  readonly life: number;
  readonly node: Node;
  readonly clock: Clock;
  readonly dice: Dice;
  readonly blocks: BlockStorage;
  readonly checkpoints: CheckpointStorage;
  readonly report: (event: Event) => void;
}

type Report = (observation: Observation) => void;

/** Reports only the observations that differ from the one before. */
function whenChanged(report: Report): Report {
  let reported = "";
  return (observation) => {
    const text = JSON.stringify(observation);
    if (text !== reported) report(observation);
    reported = text;
  };
}

/** The application of one process. It plays its roles through the public API, and reports all that it sees. */
export class Program {
  readonly #in: Surroundings;
  readonly #commands = new Map<Command, PromiseWithResolvers<void>>();
  /** Report the state of an actor if it has changed. */
  readonly #looks: (() => void)[] = [];
  #isResting = false;
  #isClosing = false;
  #onClosing: (() => void) | undefined;

  constructor(surroundings: Surroundings, roles: readonly Role[]) {
    this.#in = surroundings;
    const { process, life } = surroundings;
    for (const [index, role] of roles.entries()) {
      const actor = `${role.is} ${process}.${index} (life ${life})`;
      const report: Report = (observation) =>
        surroundings.report({ ...observation, process, actor });
      this.#play(role, report).catch((error: unknown) => {
        if (this.#isClosing && isMosaikError(error) && error.code === "CLOSED") return;
        report({ kind: "broken", what: `${error}` });
      });
    }
    void this.#keepLooking();
  }

  obey(command: Command): void {
    this.#isResting = true;
    this.#command(command).resolve();
  }

  /** Shuts down gracefully. */
  close(): Promise<void> {
    this.#isClosing = true;
    this.#onClosing?.();
    return this.#in.node.close();
  }

  async #play(role: Role, report: Report): Promise<void> {
    await this.#sleep(role.afterMs);
    if (this.#isClosing) return;
    report({ kind: "started", role });
    switch (role.is) {
      case "producer":
        return this.#produce(role, report);
      case "keeper":
        return this.#keep(role, report);
      case "replay":
        return this.#replay(role, report);
      case "consumer":
        return this.#consume(role, report);
      case "view":
        return this.#view(role, report);
      case "member":
        return this.#work(role, report);
    }
  }

  async #produce(role: ProducerRole, report: Report): Promise<void> {
    const { node, dice } = this.#in;
    const open = (): Producer<Order> => {
      const producer = node.streams.produce(Orders, {
        lag: role.lag,
        ...(!role.waits && { onlineWhen: { atLeast: 0 } }),
        ...(role.confirm > 0 && { confirm: { keepers: role.confirm } }),
      });
      report({ kind: "opened", run: producer.position.incarnation, peer: node.peer });
      return producer;
    };
    const close = async (): Promise<void> => {
      report({ kind: "closed", run: producer.position.incarnation });
      await producer.close();
    };
    let producer = open();
    this.#onClosing = () => report({ kind: "closed", run: producer.position.incarnation });
    for (let bursts = 1; !this.#isResting && !this.#isClosing; bursts++) {
      await this.#send(producer, role, dice.between(1, role.burstMax), report);
      if (bursts === role.bursts) break;
      if (dice.chance(role.reopens)) {
        await close();
        await this.#sleep(dice.pick([2, 2, 500]));
        producer = open();
      }
      await this.#sleep(dice.between(0, 2 * role.everyMs));
    }
    if (role.bursts !== undefined) await close();
    report({ kind: "resting", after: "rest" });
    for (const command of ["send-last", "send-fresh"] as const) {
      await this.#command(command).promise;
      if (role.bursts === undefined && !(await this.#send(producer, role, 1, report))) {
        report({ kind: "broken", what: "a send failed although all faults were over" });
      }
      report({ kind: "resting", after: command });
    }
  }

  /** Sends a burst of items. Returns true if every `send()` has resolved. */
  async #send(producer: Producer<Order>, role: ProducerRole, count: number, report: Report) {
    const { incarnation: run, sequence: from } = producer.position;
    report({ kind: "sending", run, to: from + count });
    // An item must carry its own sequence, so no later item of the burst may go out after one was refused.
    const refused = new AbortController();
    let isComplete = true;
    const send = async (n: number): Promise<void> => {
      try {
        await producer.send(orderOf(run, n), role.confirm > 0 ? { signal: refused.signal } : {});
        if (role.confirm > 0) report({ kind: "confirmed", run, n });
      } catch (error) {
        isComplete = false;
        const code = isMosaikError(error) ? error.code : undefined;
        if (code === "UNKNOWN_OUTCOME" && role.confirm > 0) return;
        const isExpected =
          error === refused.signal.reason ||
          (code === "UNAVAILABLE" && role.confirm > 0) ||
          (code === "CLOSED" && this.#isClosing);
        if (!isExpected) throw error;
        refused.abort();
      }
    };
    await Promise.all(Array.from({ length: count }, (_, index) => send(from + index)));
    report({ kind: "sent", run, to: producer.position.sequence });
    return isComplete;
  }

  async #keep({ limits, isDurable, isOwn }: KeeperRole, report: Report): Promise<void> {
    const { node, blocks } = this.#in;
    const storage = isDurable ? blocks : "memory";
    const history = await node.history.retain(Orders, {
      ...limits,
      storage,
      ...(isOwn && { peers: "own" }),
    });
    const reportDurable = whenChanged(report);
    const reportKeeping = whenChanged(report);
    const reportStatus = ({ durableItems, otherKeepers, groups }: HistoryStatus): void => {
      reportDurable({ kind: "durable", items: durableItems });
      reportKeeping({
        kind: "keeping",
        peer: node.peer,
        knows: otherKeepers,
        leads: groups.length > 0,
      });
    };
    reportStatus(history.status.value);
    history.status.subscribe(reportStatus);
    this.#look(report, () => ({
      kind: "position",
      places: Object.fromEntries(history.position),
      isLive: true,
    }));
  }

  async #replay({ start, windowBytes, pauses }: ReplayRole, report: Report): Promise<void> {
    const { node, clock } = this.#in;
    const isSince = typeof start === "object" && "sinceMs" in start;
    const replay = node.history.consume(Orders, {
      start: isSince ? { sinceMs: clock.now() - start.sinceMs } : start,
      tuning: { windowBytes },
    });
    this.#look(report, () => ({
      kind: "position",
      places: Object.fromEntries(replay.position),
      isLive: replay.when.live().met,
    }));
    for await (const delivery of replay.deliveries()) {
      if (delivery.kind === "initial-state") throw new Error("got an initial state unasked");
      const { producer: peer, incarnation: run } = delivery;
      if (delivery.kind === "item") {
        report({ kind: "item", peer, ...sight(delivery.item, run, delivery.sequence) });
      } else {
        const { from, to, reason } = delivery;
        report({ kind: "history-gap", peer, run, from, to, reason });
      }
      if (pauses) await this.#maybePause();
    }
  }

  async #consume({ selects, windowBytes, pauses }: ConsumerRole, report: Report): Promise<void> {
    const consumer = this.#in.node.streams.consume(Orders, {
      ...(selects === "filter" && { filter: couponFilter }),
      ...(selects === "latest-by" && { lag: { latestBy: "customer" } }),
      tuning: { windowBytes },
    });
    this.#look(report, () => ({
      kind: "subscribed",
      peers: consumer.producers.map(({ peer }) => peer),
    }));
    for await (const delivery of consumer.deliveries()) {
      const { producer: peer } = delivery;
      if (delivery.kind === "gap") {
        report({ kind: "gap", peer, count: delivery.count, hasReason: "reason" in delivery });
      } else {
        const { item, sequence } = delivery;
        report({ kind: "item", peer, ...sight(item, item.run, sequence) });
      }
      if (pauses) await this.#maybePause();
    }
  }

  #view({ how }: ViewRole, report: Report): void {
    const { node, checkpoints } = this.#in;
    const storage = how === "fold-saved" ? checkpoints : "memory";
    const view = node.views.fold(Tallies, { storage });
    this.#look(report, () => ({
      kind: "view",
      entries: Object.fromEntries(view.entries()),
      places: Object.fromEntries(view.version),
      missed: view.missed,
      hash: this.#isResting ? view.hash() : "",
    }));
  }

  #work({ group, concurrency, isFaulty }: MemberRole, report: Report): void {
    const { node, dice } = this.#in;
    const stepsOf = (item: Order, { incarnation, sequence }: ItemRun) => {
      const sighting = sight(item, incarnation, sequence);
      return (step: Extract<Observation, { kind: "handler" }>["step"]) =>
        report({ kind: "handler", step, ...sighting });
    };
    const handle = async (item: Order, run: ItemRun): Promise<void> => {
      const step = stepsOf(item, run);
      const onAbort = (): void => step("aborted");
      step("began");
      run.signal.addEventListener("abort", onAbort);
      try {
        if (isFaulty && !this.#isResting && dice.chance(0.02)) {
          step("hangs");
          await abortable(this.#command("release").promise, run.signal);
        }
        // A few take longer than a producer that closes would wait.
        const ms = dice.chance(0.004) ? 2_500 : dice.pick([0, 0, 3, 20]);
        if (ms > 0) await this.#sleep(ms);
        if (isPoison(item) || (run.attempt === 1 && chanceOf("flaky", item) < 0.05)) {
          throw new Error("the handler failed");
        }
        step("done");
      } catch (error) {
        step("threw");
        throw error;
      } finally {
        run.signal.removeEventListener("abort", onAbort);
      }
    };
    (group === "live" ? node.streams : node.history).work(
      isFaulty ? OutdatedOrders : Orders,
      handle,
      {
        // Consumers choose the name, and this one is inherited by every plain object.
        group: group === "live" ? "constructor" : group,
        concurrency,
        retry: { attempts: 3, firstMs: 20 },
        onDeadLetter: (item, _, run) => stepsOf(item, run)("dead"),
        onGap: ({ producer, count }) => report({ kind: "gap", peer: producer, count }),
        tuning: { closeTimeoutMs: 3_000 },
      },
    );
  }

  async #maybePause(): Promise<void> {
    const { dice } = this.#in;
    if (!this.#isResting && dice.chance(0.01)) await this.#sleep(dice.between(0, 3_000));
  }

  #look(report: Report, observe: () => Observation): void {
    const reportChange = whenChanged(report);
    this.#looks.push(() => reportChange(observe()));
  }

  async #keepLooking(): Promise<void> {
    while (!this.#isClosing) {
      for (const look of this.#looks) look();
      await this.#sleep(500);
    }
  }

  #command(command: Command): PromiseWithResolvers<void> {
    const given = this.#commands.get(command) ?? Promise.withResolvers<void>();
    this.#commands.set(command, given);
    return given;
  }

  #sleep(ms: number): Promise<void> {
    return sleep(this.#in.clock, ms);
  }
}
