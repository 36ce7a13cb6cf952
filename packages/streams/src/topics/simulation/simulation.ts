import { randomInteger, sample } from "@mosaik/primitives";
import { SimulatedNetwork } from "../../../../discovery/test/simulated-network.ts";
import { AppProcess, type Stage } from "./app-process.ts";
import { type Disturbance, Journal } from "./journal.ts";
import { checkTopics, checkWatch } from "./model.ts";
import { type Fault, faultMs, planOf, settings } from "./plan.ts";

export { planOf };

const latencyMs = [1, 8] as const;

/**
 * Runs topics and presence through their public API, in virtual time. Processes publish, subscribe, track and watch
 * while others join, fail and are replaced. What they saw must fit the model.
 */
export async function simulate(
  seed: number,
  trace?: (line: string) => void,
): Promise<{ readonly violations: readonly string[]; readonly counts: Record<string, number> }> {
  const network = new SimulatedNetwork({ seed, latencyMs });
  const { world } = network;
  const journal = new Journal(() => world.elapsedMs);
  const over = Promise.withResolvers<void>();
  const stage: Stage = {
    network,
    plan: planOf(seed),
    journal,
    random: world.random("story"),
    over: over.promise,
    isOver: false,
    trace: (line) => trace?.(`${world.elapsedMs.toFixed(0).padStart(6)} ${line}`),
  };
  stage.trace(JSON.stringify(stage.plan));
  const story = new Story(stage);
  const run = async (): Promise<void> => {
    await story.tell();
    stage.isOver = true;
    over.resolve();
    await story.audit();
  };
  try {
    await world.settle(run(), { withinMs: 600_000 });
  } catch (error) {
    journal.violations.push(
      `the simulation has failed: ${error instanceof Error ? error.stack : error}`,
    );
  }
  const { runs, publications, subscriptions, entries, presenceEvents, lists } = journal;
  const sum = (counts: readonly number[]): number => counts.reduce((a, b) => a + b, 0);
  const counts = {
    published: publications.length,
    delivered: sum(subscriptions.map(({ received }) => received.length)),
    missed: sum(subscriptions.map(({ missed }) => missed)),
    unknownLosses: sum(subscriptions.map(({ unknownLosses }) => unknownLosses.length)),
    entries: entries.length,
    presenceEvents,
    lists,
    endedRuns: runs.filter(({ ended }) => ended !== undefined).length,
    disturbances: journal.disturbances.length,
    virtualSeconds: Math.round(world.elapsedMs / 1_000),
  };
  return { violations: [...journal.violations, ...checkTopics(journal)].slice(0, 10), counts };
}

class Story {
  readonly #stage: Stage;
  /** The process in each slot. A slot keeps its address when its process is replaced. */
  readonly #processes: AppProcess[] = [];
  /** The faults that are under way. */
  readonly #faults: Promise<unknown>[] = [];
  #slots = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async tell(): Promise<void> {
    const { network, plan, random, journal } = this.#stage;
    for (let left = plan.processes; left > 0; left--) await this.#start(this.#slots++);
    void this.#patrol();
    // In some seeds, the first calls race with the start of the whole network.
    if (random.next() < 0.7) await network.sleep(settings.promptMs + 100);

    let newcomers = plan.newcomers;
    for (const endMs = journal.now().ms + settings.activeMs; journal.now().ms < endMs; ) {
      await network.sleep(randomInteger(random, 0, 160));
      const [fault] = sample(random, plan.faults, 1);
      if (fault !== undefined && random.next() < 0.06) this.#faults.push(this.#inflict(fault));
      if (random.next() < 0.06 && newcomers-- > 0)
        void this.#greet(await this.#start(this.#slots++));
      for (const process of this.#someActive(2)) void process.act();
      if (random.next() < 0.1) void this.#race();
    }
    await Promise.all(this.#faults);
    await this.#recover();
    if (plan.replacements > 0) await this.#replaceMany();

    // After all faults, everything must work again.
    for (const process of this.#processes) void process.publishSome();
  }

  /** Lets the slow readers catch up, and then compares every watch and a list with the entries that exist. */
  async audit(): Promise<void> {
    const { network, journal } = this.#stage;
    await network.sleep(2 * settings.promptMs);
    await Promise.all(this.#processes.map((process) => process.list(">")));
    this.#checkWatches(true);
    if (journal.publications.some(({ run, resolved }) => !run.ended && !resolved))
      journal.violations.push("a publish has never resolved");
  }

  #start(slot: number, secretKey = this.#stage.random.bytes(32)): Promise<AppProcess> {
    const addressOf = (at: number): string => `/memory/${1_000 + at}`;
    const others = Array.from({ length: this.#slots }, (_, at) => at).filter((at) => at !== slot);
    const init = { secretKey, address: addressOf(slot), seeds: others.map(addressOf) };
    return AppProcess.start(this.#stage, init).then((process) => {
      this.#processes[slot] = process;
      return process;
    });
  }

  /** The first calls of a new process: before it has joined, or as soon as it has. */
  async #greet(process: AppProcess): Promise<void> {
    const { network, random } = this.#stage;
    if (random.next() < 0.5) {
      while (process.isActive && !process.node.discovery.joined.value) await network.sleep(5);
    }
    if (!process.isActive) return;
    const dice = random.next();
    if (dice < 0.4) return process.publishSome();
    if (dice < 0.7) return this.#race(process);
    await (dice < 0.85 ? process.list() : process.track());
  }

  /** One process publishes in the very turn in which another's `subscribe` resolves, and likewise for `track`. */
  async #race(first = this.#someActive(1)[0]): Promise<void> {
    const isTopic = this.#stage.random.next() < 0.7;
    await (isTopic ? first?.subscribe(undefined, ">") : first?.track());
    if (this.#stage.isOver) return;
    for (const second of this.#someActive(2))
      void (isTopic ? second.publishSome() : second.list(">"));
  }

  #someActive(count: number): AppProcess[] {
    const active = this.#processes.filter(({ isActive }) => isActive);
    return sample(this.#stage.random, active, count);
  }

  async #inflict(fault: Fault): Promise<void> {
    const { network, random, trace } = this.#stage;
    const { memory } = network;
    const ms = faultMs(random);
    const [process, other] = this.#someActive(2);
    if (process === undefined || other === undefined) return;
    if (fault === "kill" || fault === "deploy") {
      const successor = await this.#replace(process, fault, random.next() < 0.5 ? 0 : ms / 4);
      return void this.#greet(successor);
    }
    trace(`fault: ${fault} of run ${process.facts.number} for ${ms} ms`);
    if (fault === "lossy") {
      this.#disturb("all", ms / 2);
      memory.change({ connectionLoss: 0.05, connectFailure: 0.3, latencyMs: [1, 60] });
      await network.sleep(ms / 2);
      return memory.change({ connectionLoss: 0, connectFailure: 0, latencyMs });
    }
    const { peer, clock } = process.node;
    // A node that cannot reach a peer tells the others, which may then drop that peer too.
    const isAmbiguous = fault !== "pause" && fault !== "isolate" && ms > 1_000;
    this.#disturb(isAmbiguous ? "all" : [process.facts], ms);
    if (fault === "pause") {
      process.isPaused = true;
      memory.freeze(peer);
      clock.pause();
      await network.sleep(ms);
      clock.resume();
      memory.thaw(peer);
      process.isPaused = false;
      return;
    }
    const others = this.#processes.filter((it) => it !== process).map(({ node }) => node.peer);
    const cuts = {
      isolate: () => memory.partition([peer]),
      mute: () => memory.partitionOneWay([peer], others),
      deafen: () => memory.partitionOneWay(others, [peer]),
      stall: () => memory.stall(peer, other.node.peer),
    };
    using _ = cuts[fault]();
    await network.sleep(ms);
  }

  #disturb(runs: Disturbance["runs"], ms: number): void {
    const { journal } = this.#stage;
    const fromMs = journal.now().ms;
    journal.disturbances.push({ runs, fromMs, toMs: fromMs + ms + settings.recoveryMs });
  }

  /** Ends a process and starts another at its address, with the same key or with a new one. */
  async #replace(process: AppProcess, how: "kill" | "deploy", gapMs: number): Promise<AppProcess> {
    const { network, random, journal } = this.#stage;
    const slot = this.#processes.indexOf(process);
    // Its last messages are still in its queues when it ends.
    void process.publishSome();
    if (how === "kill") process.kill();
    else await process.close();
    await network.sleep(gapMs);
    const successor = await this.#start(
      slot,
      random.next() < 0.5 ? process.init.secretKey : undefined,
    );
    // A partition applies to a key, and peers that were cut off may still hold a connection to the earlier run.
    const { ms } = journal.now();
    for (const fault of [...journal.disturbances]) {
      if (fault.toMs > ms && fault.runs !== "all" && fault.runs.includes(process.facts))
        journal.disturbances.push({ ...fault, runs: [successor.facts] });
    }
    return successor;
  }

  /** A long series of crashes and rolling restarts, in which every run is present and watches the others. */
  async #replaceMany(): Promise<void> {
    const { network, plan, random } = this.#stage;
    await this.#processes[0]?.watch(">");
    for (let left = plan.replacements; left > 0; left--) {
      // The first process stays, so that one watch sees the whole series.
      const [process] = sample(random, this.#processes.slice(1), 1);
      if (process === undefined) return;
      const how = random.next() < 0.5 ? "kill" : "deploy";
      const successor = await this.#replace(process, how, randomInteger(random, 0, 50));
      await Promise.all([successor.track(), successor.watch(">"), successor.publishSome()]);
      await network.sleep(randomInteger(random, 0, 300));
    }
    await network.sleep(settings.callMsMax);
  }

  /** Waits until the last fault is no excuse any more. */
  async #recover(): Promise<void> {
    const { network, journal } = this.#stage;
    const { ms } = journal.now();
    const hasLostRuns = journal.runs.some(({ ended }) => ended !== undefined);
    const endsMs = journal.disturbances.map(({ toMs }) => toMs - ms);
    await network.sleep(
      Math.max(hasLostRuns ? settings.callMsMax : 0, ...endsMs) + settings.promptMs,
    );
  }

  async #patrol(): Promise<void> {
    while (!this.#stage.isOver) {
      this.#checkWatches(false);
      await this.#stage.network.sleep(500);
    }
  }

  #checkWatches(includesSlow: boolean): void {
    const { journal, trace } = this.#stage;
    for (const watch of journal.watches) {
      if (watch.closed || watch.run.ended || (watch.isSlow && !includesSlow)) continue;
      const problem = checkWatch(journal, watch, journal.now());
      if (problem === undefined) continue;
      trace(`VIOLATION: ${problem}`);
      journal.violations.push(problem);
    }
  }
}
