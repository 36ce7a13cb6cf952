import { isMosaikError } from "@mosaik/primitives";
import type { Dice, Process, Simulation } from "@mosaik/simulator";
import type { CallOptions } from "../../src/index.ts";
import { Embed, type Fleet, Follow, only } from "./fleet.ts";

/** "At once" is a few times the longest latency. */
const promptMs = 200;
/** A node takes a silent peer for lost after 5 to 8 seconds. */
const lostMs = 8_000 + promptMs;
/** More than the five failures that open a circuit. */
const crowd = 6;

/** A running subscription. Each promise resolves when it has ended for that side. */
interface Subscription {
  readonly handler: Process;
  readonly callerEnd: Promise<void>;
  readonly handlerEnd: Promise<void>;
}

/** The episodes that check when the calls of a function with `subscription: true` end. */
export class Subscriptions {
  readonly #sim: Simulation;
  readonly #fleet: Fleet;
  readonly #dice: Dice;

  constructor(sim: Simulation, fleet: Fleet, dice: Dice) {
    this.#sim = sim;
    this.#fleet = fleet;
    this.#dice = dice;
  }

  /** A handler closes the function and serves it again. Its node then closes, while it still has a call to finish. */
  async closes(): Promise<void> {
    const [sim, dice, fleet] = [this.#sim, this.#dice, this.#fleet];
    const [caller, handler] = [dice.pick(fleet.callers), dice.pick(fleet.handlers)];
    const subscriptions = await Promise.all(
      Array.from({ length: crowd }, () => this.#subscribe(caller, { peers: only(handler) })),
    );
    await sim.sleep(dice.between(0, 2_000));
    const closing = fleet.replaceFollow(handler);
    await this.#expectEnds("its function closed", promptMs, [closing, ...endsOf(subscriptions)]);

    await sim.sleep(promptMs);
    const prefer = ({ peer }: { readonly peer: string }) => (peer === handler.node.peer ? 0 : 1);
    const next = await this.#subscribe(caller, { prefer });
    if (next.handler !== handler) return sim.violation("a close has counted against a circuit");

    const own = await this.#subscribe(handler, { peers: only(handler) });
    const input = fleet.inputFor(({ work }) => work(3_000));
    const work = handler.node.functions.call(Embed, input, { peers: only(handler) });
    await sim.sleep(dice.between(promptMs, 1_000));
    fleet.shutdownMs = 30_000;
    const stopping = handler.machine.stop();
    await this.#expectEnds("its node began to close", promptMs, endsOf([next, own]));
    const refused = fleet.streamInputFor(async function* () {
      sim.violation("a closing node has accepted its own subscription");
      yield 0;
    });
    await handler.node.functions
      .call(Follow, refused, { peers: only(handler), timeoutMs: 500 })
      .catch(() => {});
    await Promise.all([work, stopping]);
  }

  /** Each side is paused, and the two are partitioned, in a random order. */
  async losses(): Promise<void> {
    const [sim, dice, fleet] = [this.#sim, this.#dice, this.#fleet];
    for (const fault of dice.sample(["handler", "caller", "partition"] as const, 3)) {
      const [caller, handler] = [dice.pick(fleet.callers), dice.pick(fleet.handlers)];
      const timeoutMs = dice.pick([Number.POSITIVE_INFINITY, 600_000]);
      const options = { peers: only(handler), timeoutMs };
      const { callerEnd, handlerEnd } = await this.#subscribe(caller, options);
      await sim.sleep(dice.between(0, 2_000));
      {
        using _ =
          fault === "partition"
            ? sim.network.partition([caller.node.peer], [handler.node.peer])
            : { caller, handler }[fault].pause();
        await this.#expectEnds("its peer fell silent", lostMs, [
          ...(fault === "caller" ? [] : [callerEnd]),
          ...(fault === "handler" ? [] : [handlerEnd]),
        ]);
      }
      await this.#expectEnds("its node woke", promptMs, [callerEnd, handlerEnd]);
      // The connections of a node that was paused may still end.
      await sim.sleep(10_000);
      await fleet.restore();
    }
  }

  /** Resolves when the generator has started. It is idle or busy, and returns normally when its signal aborts. */
  async #subscribe({ node }: Process, options: CallOptions): Promise<Subscription> {
    const itemEveryMs = this.#dice.pick([300, 3_600_000]);
    const started = Promise.withResolvers<Process>();
    const handlerEnd = Promise.withResolvers<void>();
    const input = this.#fleet.streamInputFor(async function* ({ process, work }) {
      started.resolve(process);
      try {
        for (let item = 0; ; item++) {
          yield item;
          await work(itemEveryMs);
        }
      } catch {
        // The signal has aborted.
      } finally {
        handlerEnd.resolve();
      }
    });
    const items = await node.functions.call(Follow, input, options);
    const callerEnd = this.#read(items);
    return { handler: await started.promise, callerEnd, handlerEnd: handlerEnd.promise };
  }

  async #read(items: AsyncIterable<number>): Promise<void> {
    const sim = this.#sim;
    try {
      for await (const _ of items);
      sim.violation("a subscription has ended without an error");
    } catch (error) {
      if (isMosaikError(error, "UNKNOWN_OUTCOME") && /call again/.test(error.message))
        sim.count("subscriptionsEnded");
      else sim.violation(`the error of a subscription does not say to call again: ${error}`);
    }
  }

  async #expectEnds(cause: string, withinMs: number, ends: Promise<void>[]): Promise<void> {
    const isLate = await Promise.race([
      Promise.all(ends).then(() => false),
      this.#sim.sleep(withinMs).then(() => true),
    ]);
    if (isLate) this.#sim.violation(`a subscription still runs ${withinMs} ms after ${cause}`);
  }
}

function endsOf(subscriptions: readonly Subscription[]): Promise<void>[] {
  return subscriptions.flatMap(({ callerEnd, handlerEnd }) => [callerEnd, handlerEnd]);
}
