import { isMosaikError } from "@mosaik/primitives";
import type { Dice, Process, Simulation } from "@mosaik/simulator";
import { Chat, type Fleet, only } from "./fleet.ts";

const itemEveryMs = 1_000;
/** The longest answer during a deploy. It is far above the five seconds that a call without a deadline gets. */
const answerMsMax = 15_000;
/** Five failures open a circuit. As many calls may be under way by then, and there is time for seven trials. */
const brokenRunsMax = 20;
const noDeadline = Number.POSITIVE_INFINITY;

/** The episodes that check how streaming calls end, and what that says about their handlers. */
export class StreamingCalls {
  readonly #sim: Simulation;
  readonly #fleet: Fleet;
  readonly #dice: Dice;

  constructor(sim: Simulation, fleet: Fleet, dice: Dice) {
    this.#sim = sim;
    this.#fleet = fleet;
    this.#dice = dice;
  }

  /** Two handlers are replaced in turn, while they stream long answers and perhaps an endless answer. */
  async deploy(): Promise<void> {
    const [sim, dice, fleet] = [this.#sim, this.#dice, this.#fleet];
    fleet.shutdownMs = 30_000;
    let isOver = false;
    const answers: Promise<void>[] = [];
    const keepAsking = async (): Promise<void> => {
      for (; !isOver; await sim.sleep(dice.between(0, 1_500))) answers.push(this.#readLongAnswer());
    };
    const asking = keepAsking();
    for (const handler of dice.sample(fleet.handlers, 2)) {
      answers.push(this.#readLongAnswer(handler));
      if (dice.chance(0.7)) answers.push(this.#readUntilClosed(handler));
      await sim.sleep(dice.between(500, 3_000));
      const startMs = sim.now;
      await handler.machine.stop();
      if (sim.now - startMs > answerMsMax + 3_000)
        sim.violation(`a shutdown has outlasted its answers, and taken ${sim.now - startMs} ms`);
      await handler.machine.start();
    }
    isOver = true;
    await asking;
    await Promise.all(answers);
  }

  /** One handler sends the header of each answer, and then throws. */
  async lateFailures(): Promise<void> {
    const [sim, dice, fleet] = [this.#sim, this.#dice, this.#fleet];
    const broken = dice.pick(fleet.handlers);
    const { node } = dice.pick(fleet.callers);
    const throwAfterMs = dice.pick([0, 50, 1_000]);
    let brokenRuns = 0;
    const input = fleet.streamInputFor(async function* ({ process, work }) {
      yield 0;
      await work(process === broken ? throwAfterMs : dice.between(1_000, 4_000));
      if (process !== broken) return;
      brokenRuns++;
      throw new Error("the device is lost");
    });
    const onError = (error: unknown): void => {
      if (isMosaikError(error, "HANDLER_FAILED")) sim.count("lateFailures");
      else sim.violation(`a streaming call has failed without a reason: ${error}`);
    };
    const calls: Promise<unknown>[] = [];
    for (const endMs = sim.now + 70_000; sim.now < endMs; await sim.sleep(dice.between(200, 600)))
      calls.push(node.functions.call(Chat, input).then(countItems).catch(onError));
    await Promise.all(calls);
    if (brokenRuns > brokenRunsMax)
      sim.violation(
        `a broken handler is not avoided: it got ${brokenRuns} of ${calls.length} calls`,
      );
    if (!isReported(broken)) sim.violation("a broken handler is not reported");
    if (fleet.handlers.some((handler) => handler !== broken && isReported(handler)))
      sim.violation("a healthy handler is reported beside a broken one");
    await broken.machine.stop();
  }

  /**
   * Subscriptions prefer one handler. Their sources reset after more than ten seconds, either together or each in its
   * own time, and some subscribers come back.
   */
  async sourceResets(): Promise<void> {
    const [sim, dice, fleet] = [this.#sim, this.#dice, this.#fleet];
    const handler = dice.pick(fleet.handlers);
    const { node } = dice.pick(fleet.callers);
    const sharedLifeMs = dice.pick([undefined, dice.between(11_000, 14_000)]);
    const prefer = ({ peer }: { readonly peer: string }) => (peer === handler.node.peer ? 0 : 1);
    const input = fleet.streamInputFor(async function* ({ process, work }) {
      if (process !== handler) sim.violation("the handler of healthy subscriptions is avoided");
      yield 0;
      await work(sharedLifeMs ?? dice.between(11_000, 70_000));
      yield 1;
      throw new Error("the source has reset");
    });
    using _ = handler.node.status.subscribe(() => {
      if (isReported(handler)) sim.violation("the handler of healthy subscriptions is reported");
    });
    const subscribe = async (times: number): Promise<void> => {
      for (let left = times; left > 0; left--) {
        try {
          await countItems(
            await node.functions.call(Chat, input, { prefer, timeoutMs: noDeadline }),
          );
        } catch (error) {
          if (!isMosaikError(error, "HANDLER_FAILED")) throw error;
          sim.count("sourceResets");
        }
        await sim.sleep(dice.between(0, 500));
      }
    };
    const times = sharedLifeMs === undefined ? dice.between(1, 2) : 6;
    await Promise.all(Array.from({ length: dice.pick([1, 6, 10]) }, () => subscribe(times)));
  }

  async #readLongAnswer(handler?: Process): Promise<void> {
    const [sim, dice, fleet] = [this.#sim, this.#dice, this.#fleet];
    const length = dice.between(2, answerMsMax / itemEveryMs);
    const { node } = dice.pick(fleet.callers);
    // The deadline may be later than the end of the shutdown, as long as the answer is not.
    const timeoutMs = dice.pick([answerMsMax + 5_000, 120_000]);
    const options = { timeoutMs, ...(handler && { peers: only(handler) }) };
    try {
      const items = await countItems(
        await node.functions.call(Chat, this.#inputOf(length), options),
      );
      if (items === length) sim.count("longAnswers");
      else sim.violation(`an answer has ended after ${items} of ${length} items, without an error`);
    } catch (error) {
      sim.violation(`a deploy has cut a streaming call with a deadline: ${error}`);
    }
  }

  async #readUntilClosed(handler: Process): Promise<void> {
    const [{ node }] = this.#fleet.callers;
    const input = this.#inputOf(Number.POSITIVE_INFINITY);
    const options = { timeoutMs: noDeadline, peers: only(handler) };
    try {
      await countItems(await node.functions.call(Chat, input, options));
      this.#sim.violation("an endless answer was cut without an error");
    } catch (error) {
      if (!isMosaikError(error, "UNKNOWN_OUTCOME")) throw error;
    }
  }

  /** Returns an input whose answer has this many items. */
  #inputOf(length: number): number {
    return this.#fleet.streamInputFor(async function* ({ work }) {
      for (let item = 0; item < length; item++) {
        await work(itemEveryMs);
        yield item;
      }
    });
  }
}

async function countItems(items: AsyncIterable<number>): Promise<number> {
  let count = 0;
  for await (const _ of items) count++;
  return count;
}

function isReported({ node }: Process): boolean {
  return node.status.value.problems.some(({ name }) => name === "handler.failing");
}
