import { isMosaikError, type LogFacts } from "@mosaik/primitives";
import { isIgnoredRejection, sleep } from "@mosaik/primitives/internal";
import type { Process, Program, Simulation } from "@mosaik/simulator";
import {
  defineStream,
  type ItemRun,
  type Producer,
  type StreamDefinition,
  type StreamGap,
} from "@mosaik/streams";
import { type Copy, type Item, nameOf, type PipelineModel } from "./model.ts";
import type { Bystander, Plan, Stage } from "./plan.ts";

/** What all processes of a run share. */
export interface Pipeline {
  readonly sim: Simulation;
  readonly plan: Plan;
  readonly model: PipelineModel;
}

/** The application in one process. It leaves the whole shutdown to `node.close()`. */
export class App implements Program {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #model: PipelineModel;
  readonly #process: Process;

  constructor({ sim, plan, model }: Pipeline, process: Process) {
    this.#sim = sim;
    this.#plan = plan;
    this.#model = model;
    this.#process = process;
  }

  produce(stream: number): Producer<Copy> {
    return this.#process.node.streams.produce(this.#stream(stream), {
      requiredGroups: this.#model.requiredGroupsOf(stream),
      lag: { ...this.#plan.lags[stream] },
    });
  }

  work({ group, input, output, concurrency }: Stage): void {
    const [process, model] = [this.#process, this.#model];
    const passOn = output === undefined ? undefined : this.#senderTo(output);
    const handler = async (copy: Copy, { attempt, signal }: ItemRun): Promise<void> => {
      if (!process.isAlive) return;
      this.#trace(`${group} begins ${nameOf(copy)}`);
      model.arrived(group, copy, attempt, process);
      try {
        if (copy.takesMs !== undefined) await sleep(process.clock, copy.takesMs);
        await this.#useDatabase();
        await passOn?.(copy, signal);
        if (this.#misbehaves()) throw new Error("the handler throws at its end");
        if (process.isAlive) model.handled(group, copy);
      } catch (error) {
        this.#trace(`${group} throws on ${nameOf(copy)}: ${error}`);
        const isShutdown = process.isClosing && isMosaikError(error, "CLOSED");
        if (!isShutdown) model.failed(group, copy);
        throw error;
      }
    };
    const onGap = ({ count }: StreamGap): void => {
      // A worker cannot know what a restarted producer still had. The source never restarts.
      if (count === undefined && input > 0) this.#sim.count("gapsOfUnknownSize");
      else this.#reportsLoss(`${group} has a gap of ${count} items`);
    };
    process.node.streams.work(this.#stream(input), group, handler, { concurrency, onGap });
  }

  async watch({ kind, input, msPerItem }: Bystander): Promise<void> {
    const { node, clock } = this.#process;
    const read = (): Promise<void> => sleep(clock, msPerItem);
    if (kind === "group") node.streams.work(this.#stream(input), "bystanders", read);
    else for await (const _ of node.streams.consume(this.#stream(input))) await read();
  }

  /** Sends until "handled", and sometimes gives up early. */
  async send(producer: Producer<Copy>, copy: Copy, outer?: AbortSignal): Promise<void> {
    const { clock, dice } = this.#process;
    const timeout = new AbortController();
    if (this.#misbehaves()) clock.after(dice.pick([0, 5, 30, 1_500]), () => timeout.abort());
    const signal = outer ? AbortSignal.any([outer, timeout.signal]) : timeout.signal;
    try {
      await producer.send(copy, { until: "handled", signal });
      if (this.#process.isAlive) this.#model.resolved(copy);
    } catch (error) {
      this.#model.rejected(copy);
      const isShutdown = this.#process.isClosing && isMosaikError(error, "CLOSED");
      if (this.#process.isAlive && !isShutdown && error !== signal.reason)
        this.#sim.violation(`the send of ${nameOf(copy)} has failed: ${error}`);
      if (outer?.aborted && error === outer.reason && !isIgnoredRejection(error))
        this.#sim.violation(
          `the aborted send of ${nameOf(copy)} would end the process if it were not awaited yet`,
        );
      throw error;
    }
  }

  /** Some deploys leave the handlers no time to finish. */
  async close(): Promise<void> {
    const { node, dice } = this.#process;
    if (dice.chance(0.3)) await node.close({ timeoutMs: dice.pick([100, 3_000]) });
  }

  logged(message: string, facts: LogFacts | undefined): void {
    const { stages, bystanders } = this.#plan;
    const isOfStage = stages.some(({ group }) => group === facts?.["group"]);
    if (/data loss|be lost|loses/.test(message) && (isOfStage || bystanders.length === 0))
      this.#reportsLoss(message);
  }

  #stream(number: number): StreamDefinition<Copy> {
    const options = this.#plan.isPartitioned ? { partitionBy: ({ key }: Copy) => key } : {};
    return defineStream<Copy>(`pipeline-${number}`, options);
  }

  #senderTo(stream: number): (item: Item, signal: AbortSignal) => Promise<void> {
    const producer = this.produce(stream);
    return (item, signal) => this.send(producer, this.#model.copy(item, stream), signal);
  }

  /** Takes some time, during which the handler ignores its signal, and may throw. */
  async #useDatabase(): Promise<void> {
    const { clock, dice, machine } = this.#process;
    if (this.#misbehaves()) await sleep(clock, dice.pick([200, 200, 1_000, 6_000]));
    else if (dice.chance(0.5)) await sleep(clock, dice.between(1, 30));
    machine.throwIfFailing();
    if (this.#misbehaves()) throw new Error("the handler throws at its beginning");
  }

  #misbehaves(): boolean {
    return this.#sim.isStormy && this.#process.dice.chance(this.#plan.hostility);
  }

  #reportsLoss(text: string): void {
    if (this.#process.isAlive)
      this.#sim.violation(`${this.#process.machine.name} reports a loss: ${text}`);
  }

  #trace(text: string): void {
    this.#sim.trace(`${this.#process.machine.name}: ${text}`);
  }
}
