import type { Random } from "@mosaik/primitives";
import { randomInteger, sample } from "@mosaik/primitives/internal";

/**
 * What the function of a step or a compensation does. `flaky` throws on its first attempt, and `fails` on all. `broken`
 * fails until the application first retries its dead letters, and is flaky from then on. The handler catches the failure
 * of every step that is not `broken`.
 */
export type Work = "quick" | "slow" | "flaky" | "fails" | "broken" | "transaction";

/** A call of `run.step`. */
export interface StepCall {
  readonly kind: "step";
  readonly name: string;
  readonly work: Work;
  readonly compensation?: Work | undefined;
  /** The only release of the workflow that has this step. Default: both have it. */
  readonly release?: 1 | 2 | undefined;
}

/** A call of `run.waitForSignal` or `run.race`, and when the application sends that signal. */
interface SignalWait {
  readonly kind: "signal";
  readonly name: string;
  readonly signal: string;
  readonly timeoutMs: number | undefined;
  /** The name under which a child was started that races the signal. */
  readonly rival?: string;
  /** Counted from when the job was added. Without it the signal is never sent. */
  readonly sendAfterMs: number | undefined;
}

/** A call of `run.waitForChild` for the child that was started under the name `started`. */
interface ChildWait {
  readonly kind: "child";
  readonly name: string;
  readonly started: string;
  /** Whether the handler lets a failure of the child end the job. */
  readonly isFatal?: boolean;
}

/** Something that may be open beside something else. */
type Branch =
  | StepCall
  | ChildWait
  | { readonly kind: "sleep"; readonly name: string; readonly ms: number };

/** A loop over races, which ends when it gets the signal that the application sends last. */
export interface Loop {
  readonly kind: "loop";
  readonly name: string;
  readonly signals: readonly string[];
  readonly timeoutMs: number | undefined;
  /** Whether it begins with a caught `Promise.all` of a slow step and a step that fails. */
  readonly followsFailure?: boolean;
  /** The work of the step before each race, if there is such a step. */
  readonly work: Work | undefined;
  /** How long the handler is busy after each race with work that is not a step. */
  readonly busyMs: number;
  /** The application sends each signal so long after the previous one was accepted. */
  readonly sends: readonly { readonly signal: string; readonly afterMs: number }[];
}

/**
 * One line of a workflow. A `stumble` throws once, outside of any step. A `twin` is a child that is always refused. A
 * `squatted` child is refused because another job has its id, and the application removes that job once the handler has
 * passed the instruction `until`.
 */
export type Instruction =
  | Branch
  | SignalWait
  | Loop
  | { readonly kind: "squatted"; readonly name: string; readonly until: string }
  | { readonly kind: "start"; readonly name: string; readonly child: number }
  | { readonly kind: "all" | "race"; readonly name: string; readonly branches: readonly Branch[] }
  | { readonly kind: "stumble" | "twin"; readonly name: string };

/** A workflow. Its serial number is its place in the plan, and the value of its job. */
export interface Workflow {
  readonly serial: number;
  readonly queue: QueueName;
  readonly parent: number | undefined;
  readonly key: string | undefined;
  readonly instructions: readonly Instruction[];
  /**
   * What follows the last instruction. One that `hangs` sleeps for days, and one that `crowds` races a wait for a signal
   * against a sleep, which is not allowed.
   */
  readonly ending: "returns" | "throws" | "step-fails" | "hangs" | "crowds";
  /** What the application does to the job, so long after it was added; or once it hangs. */
  readonly intervention:
    | { readonly kind: "cancel" | "remove"; readonly afterMs: number | "hanging" }
    | undefined;
}

/** The two queues. Both run any workflow. */
export const queueNames = ["orders", "labels"] as const;
/** One of {@link queueNames}. */
export type QueueName = (typeof queueNames)[number];

const sweptFaults = [
  "kill-client",
  "pause-client",
  "kill-leader",
  "pause-leader",
  "release",
] as const;
const faults = [
  ...sweptFaults,
  "restart-client",
  "isolate-client",
  "deafen",
  "isolate-leader",
  "lossy",
] as const;
/**
 * What is done to the processes and their network. A fault of a client hits the worker that has reached the
 * boundary, and `release` replaces all workers with the second release. `late-record` holds back what the worker sends,
 * and lets it arrive while the next run of the job is at the same boundary.
 */
export type Fault = (typeof faults)[number] | "late-record";

/** A fault that begins when a workflow first reaches a boundary. */
export interface Strike {
  readonly serial: number;
  readonly boundary: string;
  readonly fault: Fault;
  /** How often the application must have retried its dead letters before. Default: 0. */
  readonly retries?: number;
}

/** What a seed consists of. */
export interface Plan {
  /** See {@link planOf}. The strike of a `sweep` must happen, and only `retries` retries dead letters. */
  readonly kind: "sweep" | "random" | "loops" | "retries";
  readonly dataNodes: 1 | 3;
  readonly workers: number;
  /** Whether workers of both releases run side by side until the fault `release`. */
  readonly mixesReleases: boolean;
  /** Whether the queue `labels` removes each job as soon as it has ended. */
  readonly forgetsLabels: boolean;
  /** If it is set, workers have so small a cache of handlers, and an outage overfills it. */
  readonly cachedHandlers?: number | undefined;
  /** Whether the handlers of one worker throw for long enough to open its circuit. */
  readonly hasFailingWorker?: boolean;
  /** Whether some handlers return while their steps are open. */
  readonly hasUnawaitedSteps?: boolean;
  readonly workflows: readonly Workflow[];
  readonly strikes: readonly Strike[];
}

/** The name of the record of a step's compensation. */
export const undoName = (step: string): string => `undo:${step}`;

/** The name of a round of a loop. */
export const roundName = (loop: Loop, round: number): string => `${loop.name}:${round}`;

/** The instructions of a workflow, with the branches of each after it. */
export function partsOf({ instructions }: Workflow): Instruction[] {
  return instructions.flatMap((one) => [one, ...("branches" in one ? one.branches : [])]);
}

/** The places at which a workflow can be struck: around each instruction, and at both ends of each function. */
function boundariesOf(workflow: Workflow, isUndone: boolean): string[] {
  const rounds = workflow.instructions.flatMap((one) =>
    one.kind === "loop" ? one.sends.map((_, round) => roundName(one, round)) : [],
  );
  const functions = partsOf(workflow).flatMap((part) => {
    if (part.kind !== "step" || part.release === 2) return [];
    return part.compensation && isUndone ? [part.name, undoName(part.name)] : [part.name];
  });
  return [
    ...workflow.instructions.map(({ name }) => `before ${name}`),
    ...rounds.flatMap((name) => [`racing in ${name}`, `after ${name}`]),
    ...functions.flatMap((name) => [`entering ${name}`, `leaving ${name}`]),
    "ending",
  ];
}

/** An order with one instruction of each kind, and its child. */
function tour(ending: Workflow["ending"]): Workflow[] {
  const step = (name: string, work: Work, more?: Partial<StepCall>): StepCall => ({
    kind: "step",
    name,
    work,
    ...more,
  });
  const signal = (
    name: string,
    timeoutMs: number | undefined,
    sendAfterMs?: number,
  ): SignalWait => ({
    kind: "signal",
    name,
    signal: name,
    timeoutMs,
    sendAfterMs,
  });
  const instructions: Instruction[] = [
    step("reserve", "transaction", { compensation: "transaction" }),
    step("fax", "quick", { release: 1 }),
    step("mail", "quick", { release: 2 }),
    {
      kind: "all",
      name: "both",
      branches: [step("charge", "flaky", { compensation: "flaky" }), step("pack", "slow")],
    },
    signal("approval", undefined, 0),
    { kind: "start", name: "label", child: 1 },
    { ...signal("reply", undefined, 1_200), rival: "label" },
    { kind: "child", name: "labelled", started: "label" },
    signal("complaint", 300),
    {
      kind: "race",
      name: "first",
      branches: [{ kind: "sleep", name: "deadline", ms: 300 }, step("quote", "slow")],
    },
    { kind: "twin", name: "twin" },
    step("ship", "quick", { compensation: "quick" }),
  ];
  const intervention =
    ending === "hangs" ? ({ kind: "cancel", afterMs: "hanging" } as const) : undefined;
  return [
    {
      serial: 0,
      queue: "orders",
      parent: undefined,
      key: undefined,
      instructions,
      ending,
      intervention,
    },
    {
      serial: 1,
      queue: "labels",
      parent: 0,
      key: undefined,
      instructions: [step("print", "transaction")],
      ending: "returns",
      intervention: undefined,
    },
  ];
}

/** Each fault at each boundary of an order that completes, of one that fails, and of one that is cancelled. */
const sweep = (["returns", "step-fails", "hangs"] as const).flatMap((ending) => {
  const workflows = tour(ending);
  return workflows.flatMap((workflow) =>
    boundariesOf(workflow, workflow.ending !== "returns").flatMap((boundary) =>
      sweptFaults.map((fault) => ({
        workflows,
        strike: { serial: workflow.serial, boundary, fault },
      })),
    ),
  );
});

const undisturbed = { parent: undefined, key: undefined, intervention: undefined };

/** Writes random workflows. */
class Author {
  readonly workflows: Workflow[] = [];
  readonly #random: Random;
  #serials = 0;
  #names = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /**
   * Adds a workflow and its descendants, and returns its serial number.
   *
   * @param isAboutToBeCancelled - whether its parent is certain to cancel it, so that it may hang.
   */
  write(parent: number | undefined, depth: number, isAboutToBeCancelled: boolean): number {
    const serial = this.#serials++;
    const intervention = this.#chance(0.3)
      ? { kind: this.#pick("cancel", "cancel", "remove"), afterMs: this.#ms(2_500) }
      : undefined;
    const mayHang = isAboutToBeCancelled || intervention !== undefined;
    const ending =
      mayHang && this.#chance(0.6)
        ? "hangs"
        : this.#pick("returns", "returns", "throws", "step-fails");
    const instructions: Instruction[] = [];
    const last: Instruction[] = [];
    // The loser of a `Promise.race` may still be open, so no wait for a signal can follow it.
    const hasRaced = (): boolean => instructions.some(({ kind }) => kind === "race");
    for (let left = randomInteger(this.#random, 1, depth === 0 ? 6 : 3); left > 0; left--) {
      const name = this.#name();
      const kind = this.#pick(
        "step",
        "step",
        "step",
        "wait",
        "twice",
        "all",
        "race",
        "start",
        "stumble",
      );
      if (kind === "stumble") instructions.push({ kind, name });
      else if (kind === "wait") instructions.push(hasRaced() ? this.#sleep() : this.#wait());
      else if (kind === "twice" && !hasRaced())
        instructions.push(this.#signal(name, true), this.#signal(name, true));
      else if (kind === "all")
        instructions.push({ kind, name, branches: [this.#step(), this.#step(), this.#branch()] });
      else if (kind === "race")
        instructions.push({ kind, name, branches: [this.#branch(), this.#branch()] });
      else if (kind === "start" && depth < 2) {
        const use = this.#pick("wait", "wait-last", "race", "leave");
        const child = this.write(
          serial,
          depth + 1,
          ending === "hangs" || (ending !== "returns" && (use === "leave" || use === "race")),
        );
        const wait = { kind: "child", name: this.#name(), started: name } as const;
        instructions.push({ kind, name, child });
        if (use === "wait") instructions.push(wait);
        if (use === "wait-last") last.push(wait);
        if (use === "race" && (hasRaced() || this.#chance(0.3)))
          instructions.push({ kind: "race", name: this.#name(), branches: [wait, this.#sleep()] });
        else if (use === "race")
          instructions.push({ ...this.#signal(this.#name(), false), rival: name });
      } else if (this.#chance(0.2))
        instructions.push({ kind: "step", name, work: "quick", release: this.#pick(1, 2) });
      else instructions.push(this.#step());
    }
    this.workflows[serial] = {
      serial,
      queue: parent === undefined ? "orders" : this.#pick(...queueNames),
      parent,
      key: parent === undefined && this.#chance(0.4) ? "customer" : undefined,
      instructions: [...instructions, ...last],
      ending,
      intervention,
    };
    return serial;
  }

  /** Adds a workflow with a loop. If it throws, the run that looks for its compensation replays the loop too. */
  writeLoop(): void {
    const serial = this.#serials++;
    const loop = { ...this.#loop(), followsFailure: serial % 2 === 0 };
    const instructions: Instruction[] = [loop, this.#plainStep("quick", "quick")];
    if (this.#chance(0.3)) {
      const fallback = this.#plainStep("quick");
      instructions.push({ kind: "squatted", name: this.#name(), until: fallback.name }, fallback);
    }
    instructions.push({ kind: "sleep", name: this.#name(), ms: 300 });
    const ending = this.#pick("returns", "throws", "crowds");
    this.workflows[serial] = { ...undisturbed, serial, queue: "orders", instructions, ending };
  }

  /**
   * Adds a workflow that is meant to be retried, with its descendants, and returns its serial number.
   *
   * @param isBroken - whether it has a broken step, or waits for a broken child.
   */
  writeRetried(parent: number | undefined, depth: number, isBroken: boolean): number {
    const serial = this.#serials++;
    const hasCompensations = this.#chance(0.45);
    const step = (work: Work): StepCall =>
      this.#plainStep(
        work,
        hasCompensations && this.#chance(0.7)
          ? this.#pick("quick", "slow", "flaky", "transaction", "broken")
          : undefined,
      );
    const instructions: Instruction[] = [];
    const last: Instruction[] = [];
    const addChild = (isFatal: boolean, waits: Instruction[]): void => {
      const name = this.#name();
      instructions.push({
        kind: "start",
        name,
        child: this.writeRetried(serial, depth + 1, isFatal),
      });
      // A failure that was caught counts as handled only once the handler has begun another step.
      waits.push(step("quick"), { kind: "child", name: this.#name(), started: name, isFatal });
    };
    const addSome = (count: number): void => {
      for (let left = count; left > 0; left--) {
        const kind = this.#pick("step", "step", "caught", "wait", "child", "child");
        if (kind === "caught") instructions.push(this.#plainStep("fails"));
        else if (kind === "wait") instructions.push(this.#signal(this.#name(), false));
        else if (kind === "child" && depth === 0) addChild(false, this.#pick(instructions, last));
        else instructions.push(step(this.#pick("quick", "slow", "flaky", "transaction")));
      }
    };
    addSome(randomInteger(this.#random, 1, depth === 0 ? 4 : 2));
    // A child that sleeps is likely to be cancelled with its parent.
    if (depth > 0) instructions.push({ kind: "sleep", name: this.#name(), ms: this.#ms(1_500) });
    if (isBroken && depth < 2 && this.#chance(0.35)) addChild(true, instructions);
    else if (isBroken) {
      const branches = [step("broken"), ...(this.#chance(0.3) ? [step("slow")] : [])];
      instructions.push({ kind: "all", name: this.#name(), branches });
    }
    addSome(1);
    this.workflows[serial] = {
      ...undisturbed,
      serial,
      queue: parent === undefined ? "orders" : this.#pick(...queueNames),
      parent,
      instructions: [...instructions, ...last],
      ending: !isBroken && this.#chance(0.3) ? "throws" : "returns",
    };
    return serial;
  }

  #loop(): Loop {
    const name = this.#name();
    const items = [`${name} a`, `${name} b`].slice(0, this.#pick(1, 2));
    const stop = `${name} stop`;
    const sent = Array.from({ length: randomInteger(this.#random, 2, 7) }, () =>
      this.#pick(...items),
    );
    return {
      kind: "loop",
      name,
      signals: sample(this.#random, [...items, stop], items.length + 1),
      timeoutMs: this.#pick(undefined, 1 + this.#ms(400), 1 + this.#ms(400)),
      work: this.#pick(undefined, "quick", "slow", "slow"),
      sends: [...sent, stop].map((signal) => ({
        signal,
        afterMs: this.#pick(0, 0, this.#ms(50), this.#ms(700)),
      })),
      busyMs: this.#pick(0, this.#ms(150)),
    };
  }

  #plainStep(work: Work, compensation?: Work): StepCall {
    return { kind: "step", name: this.#name(), work, compensation };
  }

  #step(): StepCall {
    const work = () => this.#pick("quick", "slow", "flaky", "transaction", "transaction", "fails");
    const compensation = this.#chance(0.5) ? work() : undefined;
    return { kind: "step", name: this.#name(), work: work(), compensation };
  }

  /** The loser of a race may end at any later time, so its step has no compensation, whose order would be unknown. */
  #branch(): Branch {
    return this.#chance(0.5) ? { ...this.#step(), compensation: undefined } : this.#sleep();
  }

  #wait(): Instruction {
    return this.#chance(0.3) ? this.#sleep() : this.#signal(this.#name(), this.#chance(0.3));
  }

  #sleep(): Branch {
    return { kind: "sleep", name: this.#name(), ms: this.#ms(1_000) };
  }

  #signal(signal: string, isPatient: boolean): SignalWait {
    const isSent = isPatient || this.#chance(0.8);
    return {
      kind: "signal",
      name: this.#name(),
      signal,
      timeoutMs: isPatient ? undefined : 1 + this.#ms(1_000),
      sendAfterMs: isSent ? this.#pick(0, this.#ms(500), this.#ms(2_500)) : undefined,
    };
  }

  #name(): string {
    return `n${this.#names++}`;
  }

  #ms(most: number): number {
    return randomInteger(this.#random, 0, most);
  }

  #chance(share: number): boolean {
    return this.#random.next() < share;
  }

  #pick<const Item>(...items: readonly Item[]): Item {
    return items[randomInteger(this.#random, 0, items.length - 1)] as Item; // the index is in range
  }
}

/**
 * The plan of a seed. Even seeds go through the sweep, so any 1,000 seeds in a row contain all of it. Odd seeds have
 * several faults. Half of them have random workflows, a quarter has loops over races, and a quarter has workflows that
 * become dead letters and are retried.
 */
export function planOf(random: Random, seed: number): Plan {
  const swept = seed % 2 === 0 ? sweep[(seed / 2) % sweep.length] : undefined;
  if (swept !== undefined) {
    return {
      kind: "sweep",
      dataNodes: swept.strike.fault.endsWith("leader") ? 3 : 1,
      workers: 2,
      mixesReleases: false,
      forgetsLabels: random.next() < 0.3,
      workflows: swept.workflows,
      strikes: [swept.strike],
    };
  }
  const author = new Author(random);
  const kind = seed % 8 === 3 ? "loops" : seed % 8 === 7 ? "retries" : "random";
  for (let left = randomInteger(random, 2, kind === "retries" ? 3 : 5); left > 0; left--) {
    if (kind === "loops") author.writeLoop();
    else if (kind === "retries") author.writeRetried(undefined, 0, true);
    else author.write(undefined, 0, false);
  }
  const { workflows } = author;
  const places = workflows.flatMap((workflow) =>
    boundariesOf(workflow, kind === "retries" || workflow.ending !== "returns").map((boundary) => ({
      serial: workflow.serial,
      boundary,
    })),
  );
  const plan: Plan = {
    kind,
    dataNodes: random.next() < 0.2 ? 3 : 1,
    workers: randomInteger(random, 1, 3),
    mixesReleases: random.next() < 0.3,
    forgetsLabels: random.next() < 0.3,
    workflows,
    strikes: sample(random, places, randomInteger(random, 0, 4)).flatMap((place) =>
      sample(random, faults, 1).map((fault) => ({ ...place, fault })),
    ),
  };
  if (kind === "random" && random.next() < 0.5) {
    const ends = places.filter(({ boundary }) => boundary.startsWith("leaving "));
    const late = sample(random, ends, 2).map((end): Strike => ({ ...end, fault: "late-record" }));
    return { ...plan, strikes: [...plan.strikes, ...late] };
  }
  if (kind !== "retries") return plan;
  const strikes = plan.strikes.map((strike) => ({
    ...strike,
    retries: randomInteger(random, 0, 1),
  }));
  // A broken step that is interrupted and then throws is in doubt.
  const interruptions = workflows.flatMap((workflow) =>
    partsOf(workflow)
      .filter((part) => part.kind === "step" && part.work === "broken" && part.compensation)
      .map(({ name }): Strike => {
        return { serial: workflow.serial, boundary: `leaving ${name}`, fault: "kill-client" };
      }),
  );
  const interrupted = random.next() < 0.5 ? interruptions.slice(0, 1) : [];
  // The model reads the timelines of all children, so their queue has to keep them.
  return { ...plan, forgetsLabels: false, strikes: [...strikes, ...interrupted] };
}
