import { isMosaikError, type LogFacts, PermanentError, RetryLaterError } from "@mosaik/primitives";
import { isIgnoredRejection, sleep } from "@mosaik/primitives/internal";
import type { Process, Program, Simulation } from "@mosaik/simulator";
import {
  type BatchRun,
  defineStream,
  type Producer,
  type StreamDefinition,
  type StreamGap,
} from "@mosaik/streams";
import { JudgedWorker } from "../../simulation/judged-worker.ts";
import { type Copy, type Item, namesOf, type PipelineModel } from "./model.ts";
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
    const requiredGroups = this.#model.requiredGroupsOf(stream);
    const producer = this.#process.node.streams.produce(this.#stream(stream), {
      requiredGroups,
      lag: { ...this.#plan.lags[stream] },
    });
    for (const group of requiredGroups)
      this.#model.progressOf(group).addProducer(this.#process, producer);
    return producer;
  }

  work(stage: Stage): void {
    const { group, input, output, concurrency, sizes } = stage;
    const [process, model] = [this.#process, this.#model];
    const passOn = output === undefined ? undefined : this.#senderTo(output);
    const handle = async (copies: readonly Copy[], run: BatchRun): Promise<void> => {
      this.#trace(`${group} begins ${namesOf(copies)}`);
      model.arrived(group, copies, run, process);
      try {
        await this.#useDatabase(copies);
        if (copies.some((copy) => model.isBad(group, copy))) throw new PermanentError("a bad item");
        // A closing producer waits 25 seconds for each item, which two slow calls and a restart would exceed.
        const takesMs = Math.max(...copies.map((copy) => copy.takesMs ?? 0));
        if (takesMs > 0) await sleep(process.clock, takesMs);
        await passOn?.(copies, run.signal);
        if (this.#misbehaves()) throw new Error("the handler throws at its end");
        if (process.isAlive) for (const copy of copies) model.handled(group, copy);
      } catch (error) {
        this.#trace(`${group} throws on ${namesOf(copies)}: ${error}`);
        const isShutdown = process.isClosing && isMosaikError(error, "CLOSED");
        const alone = onlyOf(copies);
        const isFree = error instanceof PermanentError || error instanceof RetryLaterError;
        if (!isShutdown && !isFree && alone !== undefined) model.failed(group, alone);
        throw error;
      }
    };
    const onGap = ({ count }: StreamGap): void => {
      // A worker cannot know what a restarted producer still had. A sole source never restarts.
      if (count === undefined && (input > 0 || this.#plan.sources > 1))
        this.#sim.count("gapsOfUnknownSize");
      else this.#reportsLoss(`${group} has a gap of ${count} items`);
    };
    new JudgedWorker(this.#sim, process, {
      stream: this.#stream(input),
      group,
      size: process.dice.pick(sizes),
      concurrency,
      progress: model.progressOf(group),
      handle,
      setAside: (copy) => this.#setAside(stage, copy),
      onGap,
    });
  }

  async watch({ kind, input, msPerItem }: Bystander): Promise<void> {
    const { node, clock } = this.#process;
    // A producer that must wait for a slow reader would need minutes for the backlog of a dozen sources.
    const mayHoldUp = this.#plan.lags[input]?.policy === "wait";
    const read = (): Promise<void> =>
      sleep(clock, mayHoldUp && !this.#sim.isStormy ? 1 : msPerItem);
    if (kind === "group") node.streams.work(this.#stream(input), "bystanders", read);
    else for await (const _ of node.streams.consume(this.#stream(input))) await read();
  }

  /** Makes a call that sends copies. They count for the models of progress if no backpressure delays them. */
  queue(
    producer: Producer<Copy>,
    copies: readonly Copy[],
    send: () => Promise<void>,
  ): Promise<void> {
    const { incarnation, sequence } = producer.position;
    const sending = send();
    for (const copy of copies.slice(0, producer.position.sequence - sequence))
      for (const progress of this.#model.progressFor(copy)) progress.queued(incarnation, copy);
    return sending;
  }

  /** Sends until "handled", and sometimes gives up early. */
  async send(
    producer: Producer<Copy>,
    copies: readonly Copy[],
    outer?: AbortSignal,
  ): Promise<void> {
    const { clock, dice } = this.#process;
    const timeout = new AbortController();
    if (this.#misbehaves()) clock.after(dice.pick([0, 5, 30, 1_500]), () => timeout.abort());
    const signal = outer ? AbortSignal.any([outer, timeout.signal]) : timeout.signal;
    try {
      const alone = onlyOf(copies);
      const options = { until: "handled", signal } as const;
      await this.queue(producer, copies, () =>
        alone === undefined ? producer.sendMany(copies, options) : producer.send(alone, options),
      );
      if (this.#process.isAlive) for (const copy of copies) this.#model.resolved(copy);
    } catch (error) {
      for (const copy of copies) {
        this.#model.rejected(copy);
        for (const progress of this.#model.progressFor(copy))
          progress.withdrawn(producer.position.incarnation, copy);
      }
      const isShutdown = this.#process.isClosing && isMosaikError(error, "CLOSED");
      if (this.#process.isAlive && !isShutdown && error !== signal.reason)
        this.#sim.violation(`the send of ${namesOf(copies)} has failed: ${error}`);
      if (outer?.aborted && error === outer.reason && !isIgnoredRejection(error))
        this.#sim.violation(
          `the aborted send of ${namesOf(copies)} would end the process if it were not awaited yet`,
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

  #senderTo(stream: number): (items: readonly Item[], signal: AbortSignal) => Promise<void> {
    const producer = this.produce(stream);
    return (items, signal) => {
      const copies = items.map((item) => this.#model.copy(item, stream, this.#process));
      return this.send(producer, copies, signal);
    };
  }

  /** Takes some time, during which the handler ignores its signal, and may throw or crash. */
  async #useDatabase(copies: readonly Copy[]): Promise<void> {
    const { clock, dice, machine } = this.#process;
    if (this.#misbehaves()) await sleep(clock, dice.pick([200, 200, 1_000, 6_000]));
    else if (dice.chance(0.5)) await sleep(clock, dice.between(1, 30));
    if (copies.some((copy) => this.#model.crashes(copy))) {
      await sleep(clock, 1);
      void this.#sim.inflict("kill", { victim: machine, ms: dice.between(1, 2_000) });
      await new Promise(() => {});
    }
    if (this.#sim.isStormy && dice.chance(this.#plan.postponements)) throw this.#postponement();
    if (copies.length > this.#plan.acceptedSizeMax) throw new Error("the batch is too large");
    if (copies.length > 1 && this.#sim.isStormy && dice.chance(this.#plan.batchFailures)) {
      await sleep(clock, dice.pick([0, 1_500, 3_000]));
      // On several items, a permanent error says nothing about any of them.
      throw new (dice.pick([Error, PermanentError]))("the batch fails as a whole");
    }
    machine.throwIfFailing();
    if (this.#misbehaves()) throw new Error("the handler throws at its beginning");
  }

  #postponement(): RetryLaterError {
    const { clock, dice } = this.#process;
    const delayMs = dice.pick([0, 20, 300, 1_500, 6_000]);
    const options = dice.chance(0.5) ? { delayMs } : { at: new Date(clock.now() + delayMs) };
    return new RetryLaterError(`the database asks to wait for ${delayMs} ms`, options);
  }

  /** Stores a dead letter. During the storm that is often slow or fails, and it ignores its signal. */
  async #setAside(stage: Stage, copy: Copy): Promise<void> {
    const { clock, dice } = this.#process;
    this.#trace(`${stage.group} begins to set ${namesOf([copy])} aside`);
    if (this.#sim.isStormy && dice.chance(0.5)) await sleep(clock, dice.pick([5, 200, 3_000]));
    if (this.#sim.isStormy && dice.chance(0.25)) {
      this.#trace(`${stage.group} fails to set ${namesOf([copy])} aside`);
      this.#model.failed(stage.group, copy);
      throw new Error("the dead letter cannot be stored");
    }
    if (this.#process.isAlive) this.#model.setAside(stage, copy);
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

function onlyOf(copies: readonly Copy[]): Copy | undefined {
  return copies.length === 1 ? copies[0] : undefined;
}
