import { type Random, randomInteger, sample, seededRandom } from "@mosaik/primitives";

/** What the function of a step or a compensation does. `flaky` throws on its first attempt, and `fails` on all. */
export type Work = "quick" | "slow" | "flaky" | "fails" | "transaction";

/** A call of `run.step`. */
export interface StepCall {
  readonly kind: "step";
  readonly name: string;
  readonly work: Work;
  readonly compensation?: Work | undefined;
  /** The only release of the workflow that has this step. Default: both have it. */
  readonly release?: 1 | 2 | undefined;
}

/** A call of `run.waitForSignal`, and when the application sends that signal. */
interface SignalWait {
  readonly kind: "signal";
  readonly name: string;
  readonly signal: string;
  readonly timeoutMs: number | undefined;
  /** Counted from when the job was added. Without it the signal is never sent. */
  readonly sendAfterMs: number | undefined;
}

/** Something that ends with a record of its own. A `child` waits for the child that was started under `started`. */
type Recorded =
  | StepCall
  | SignalWait
  | { readonly kind: "sleep"; readonly name: string; readonly ms: number }
  | { readonly kind: "child"; readonly name: string; readonly started: string };

/** One line of a workflow. A `stumble` throws once, outside of any step. A `twin` is a child that is refused. */
export type Instruction =
  | Recorded
  | { readonly kind: "start"; readonly name: string; readonly child: number }
  | { readonly kind: "all" | "race"; readonly name: string; readonly branches: readonly Recorded[] }
  | { readonly kind: "stumble" | "twin"; readonly name: string };

/** A workflow. Its serial number is its place in the plan, and the value of its job. */
export interface Workflow {
  readonly serial: number;
  readonly queue: QueueName;
  readonly parent: number | undefined;
  readonly key: string | undefined;
  readonly instructions: readonly Instruction[];
  /** What follows the last instruction. One that `hangs` waits for a signal that nobody sends. */
  readonly ending: "returns" | "throws" | "step-fails" | "hangs";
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
  "kill-worker",
  "pause-worker",
  "kill-leader",
  "pause-leader",
  "deploy",
] as const;
const faults = [
  ...sweptFaults,
  "close-worker",
  "isolate-worker",
  "deafen-worker",
  "isolate-leader",
  "lossy",
] as const;
/** What is done to the processes and their network. `deploy` replaces all workers with the second release. */
export type Fault = (typeof faults)[number];

/** A fault that begins when a workflow first reaches a boundary. */
export interface Strike {
  readonly serial: number;
  readonly boundary: string;
  readonly fault: Fault;
}

/** What a seed consists of. */
export interface Plan {
  /** Whether it is a seed of the sweep, whose strike must happen. */
  readonly isSweep: boolean;
  readonly dataNodes: 1 | 3;
  readonly workers: number;
  /** Whether workers of both releases run side by side until a deploy. */
  readonly mixesReleases: boolean;
  /** Whether the queue `labels` removes each job as soon as it has ended. */
  readonly forgetsLabels: boolean;
  readonly workflows: readonly Workflow[];
  readonly strikes: readonly Strike[];
}

/** The name of the record of a step's compensation. */
export const undoName = (step: string): string => `undo:${step}`;

/** The instructions of a workflow, with the branches of each after it. */
export function partsOf({ instructions }: Workflow): Instruction[] {
  return instructions.flatMap((one) => [one, ...("branches" in one ? one.branches : [])]);
}

/** The places at which a workflow can be struck: around each instruction, and at both ends of each function. */
function boundariesOf(workflow: Workflow): string[] {
  const isUndone = workflow.ending !== "returns";
  const functions = partsOf(workflow).flatMap((part) => {
    if (part.kind !== "step" || part.release === 2) return [];
    return part.compensation && isUndone ? [part.name, undoName(part.name)] : [part.name];
  });
  return [
    ...workflow.instructions.map(({ name }) => `before ${name}`),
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
    {
      kind: "race",
      name: "first",
      branches: [{ kind: "sleep", name: "deadline", ms: 300 }, signal("reply", undefined, 1_200)],
    },
    { kind: "child", name: "labelled", started: "label" },
    signal("complaint", 300),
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
    boundariesOf(workflow).flatMap((boundary) =>
      sweptFaults.map((fault) => ({
        workflows,
        strike: { serial: workflow.serial, boundary, fault },
      })),
    ),
  );
});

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
   * @param isDoomed - whether its parent is certain to cancel it, so that it may hang.
   */
  write(parent: number | undefined, depth: number, isDoomed: boolean): number {
    const serial = this.#serials++;
    const intervention = this.#chance(0.3)
      ? { kind: this.#pick("cancel", "cancel", "remove"), afterMs: this.#ms(2_500) }
      : undefined;
    const mayHang = isDoomed || intervention !== undefined;
    const ending =
      mayHang && this.#chance(0.6)
        ? "hangs"
        : this.#pick("returns", "returns", "throws", "step-fails");
    const instructions: Instruction[] = [];
    const last: Instruction[] = [];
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
      else if (kind === "wait") instructions.push(this.#wait());
      else if (kind === "twice")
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
        if (use === "race")
          instructions.push({ kind: "race", name: this.#name(), branches: [wait, this.#wait()] });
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

  #step(): StepCall {
    const work = () => this.#pick("quick", "slow", "flaky", "transaction", "transaction", "fails");
    const compensation = this.#chance(0.5) ? work() : undefined;
    return { kind: "step", name: this.#name(), work: work(), compensation };
  }

  /** The loser of a race may end at any later time, so its step has no compensation, whose order would be unknown. */
  #branch(): Recorded {
    return this.#chance(0.3) ? { ...this.#step(), compensation: undefined } : this.#wait();
  }

  #wait(): Recorded {
    const name = this.#name();
    return this.#chance(0.4)
      ? { kind: "sleep", name, ms: this.#ms(1_000) }
      : this.#signal(name, this.#chance(0.3));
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
 * random workflows with several faults.
 */
export function planOf(seed: number): Plan {
  const random = seededRandom(seed);
  const swept = seed % 2 === 0 ? sweep[(seed / 2) % sweep.length] : undefined;
  if (swept !== undefined) {
    return {
      isSweep: true,
      dataNodes: swept.strike.fault.endsWith("leader") ? 3 : 1,
      workers: 2,
      mixesReleases: false,
      forgetsLabels: random.next() < 0.3,
      workflows: swept.workflows,
      strikes: [swept.strike],
    };
  }
  const author = new Author(random);
  for (let left = randomInteger(random, 2, 5); left > 0; left--) author.write(undefined, 0, false);
  const { workflows } = author;
  const places = workflows.flatMap((workflow) =>
    boundariesOf(workflow).map((boundary) => ({ serial: workflow.serial, boundary })),
  );
  return {
    isSweep: false,
    dataNodes: random.next() < 0.2 ? 3 : 1,
    workers: randomInteger(random, 1, 3),
    mixesReleases: random.next() < 0.3,
    forgetsLabels: random.next() < 0.3,
    workflows,
    strikes: sample(random, places, randomInteger(random, 0, 4)).flatMap((place) =>
      sample(random, faults, 1).map((fault) => ({ ...place, fault })),
    ),
  };
}
