// The releases of a workflow as data, and the changes that lead from one release to the next.
import type { Dice } from "@mosaik/simulator";

/** A step. A renamed step keeps its `effect`. */
export interface StepPart {
  readonly kind: "step";
  readonly name: string;
  readonly effect: string;
  /** Which of the limiters of its process it waits for. */
  readonly limiter: number | undefined;
}

/** A piece of a handler. `if` asks `run.has` for its name. */
export type Part =
  | StepPart
  | { readonly kind: "sleep"; readonly name: string; readonly ms: number }
  | { readonly kind: "all"; readonly branches: readonly (readonly Part[])[] }
  | {
      readonly kind: "if";
      readonly name: string;
      readonly yes: readonly Part[];
      readonly no: readonly Part[];
    };

/** The parts that a handler runs one after the other are its stages. A stage keeps its place through all releases. */
export interface Stage {
  readonly place: number;
  readonly parts: readonly Part[];
}

/** What a worker runs. */
export interface Release {
  /** Its place in the history of the application. */
  readonly number: number;
  readonly change: Change | "first" | "tidy" | "repair";
  readonly stages: readonly Stage[];
  /** The option `steps` of its workers. */
  readonly steps: readonly string[];
  /** Whether the handler asks all its questions at its top. Otherwise it asks where it needs the answer. */
  readonly asksFirst: boolean;
}

/** The changes that the guide describes. A pair is two steps, of which the second depends on the first. */
export const guidedChanges = [
  "add",
  "add-pair",
  "append",
  "rename",
  "remove",
  "remove-pair",
] as const;
/** The changes of somebody who has forgotten `run.has`. */
export const carelessChanges = ["careless-add", "careless-rename"] as const;
export type Change = (typeof guidedChanges | typeof carelessChanges)[number];

export const limiterCount = 2;
/** The effects that happen together or not at all. The first release has the first pair. */
export const pairs = [
  ["hold", "settle"],
  ["lend", "collect"],
] as const;

export function isCareless({ change }: Release): boolean {
  return carelessChanges.some((one) => one === change);
}

/** All parts of a release, including those inside others. */
export function partsOf({ stages }: Pick<Release, "stages">): Part[] {
  const expand = (part: Part): Part[] => {
    if (part.kind === "all") return [part, ...part.branches.flat().flatMap(expand)];
    return part.kind === "if" ? [part, ...[...part.yes, ...part.no].flatMap(expand)] : [part];
  };
  return stages.flatMap(({ parts }) => parts.flatMap(expand));
}

function namesOf(stages: readonly Stage[]): string[] {
  return [
    ...new Set(partsOf({ stages }).flatMap((part) => (part.kind === "all" ? [] : part.name))),
  ];
}

/** Writes the releases of an application, one after the other. */
export class History {
  readonly releases: Release[] = [];
  readonly #dice: Dice;
  /** The steps that no release has renamed or removed yet. */
  readonly #untouched = new Set<StepPart>();
  #latest: Release;

  constructor(dice: Dice) {
    this.#dice = dice;
    const step = (name: string): StepPart => {
      const part = this.#step(name);
      this.#untouched.add(part);
      return part;
    };
    const sleep = (name: string): Part => ({
      kind: "sleep",
      name,
      ms: dice.pick([300, 2_000, 12_000]),
    });
    const branches = [
      [step("pack"), step("weigh")],
      [step("label"), step("bill")],
      [step("insure")],
    ];
    const parts: Part[] = [
      this.#step("open"),
      sleep("review"),
      this.#step("hold"),
      step("charge"),
      sleep("clearing"),
      { kind: "all", branches },
      sleep("transit"),
      this.#step("settle"),
      step("mail"),
    ];
    const stages = parts.map((part, place) => ({ place, parts: [part] }));
    this.#latest = this.#publish("first", stages, namesOf(stages));
  }

  /** Writes a release with one change. A careless change is followed by the release that repairs it. */
  change(change: Change): Release[] {
    const { stages, steps } = this.#latest;
    const guided = this.#apply(change);
    const marker = change === "remove-pair" ? ["without-hold"] : [];
    const listed = [...new Set([...steps, ...namesOf(guided), ...marker])];
    if (change !== "careless-add" && change !== "careless-rename")
      return [this.#publish(change, guided, listed)];
    const asked = listed.filter((name) => !steps.includes(name));
    const careless = rewrite(guided, (part) =>
      part.kind === "if" && asked.includes(part.name) ? part.yes : undefined,
    );
    const dropped = namesOf(stages).filter((name) => !namesOf(careless).includes(name));
    const kept = listed.filter((name) => !dropped.includes(name));
    return [this.#publish(change, careless, kept), this.#publish("repair", guided, listed)];
  }

  /** Deletes the conditions and the old names. A marker stays listed until the next such release. */
  tidy(): Release {
    const asked = partsOf(this.#latest).flatMap((part) => (part.kind === "if" ? part.name : []));
    const stages = rewrite(this.#latest.stages, (part) =>
      part.kind === "if" ? part.yes : undefined,
    );
    return this.#publish("tidy", stages, [...new Set([...namesOf(stages), ...asked])]);
  }

  /** The stages after a change, as the guide has it. */
  #apply(change: Change): readonly Stage[] {
    const { stages, number } = this.#latest;
    const name = `new in ${number + 1}`;
    const when = (name: string, yes: Part[], no: Part[] = []): Part => ({
      kind: "if",
      name,
      yes,
      no,
    });
    const insert = (...added: [after: number, part: Part][]): Stage[] =>
      [
        ...stages,
        ...added.map(([after, part]) => ({ place: after + (number + 1) / 100, parts: [part] })),
      ].sort((a, b) => a.place - b.place);
    const replace = (replacement: (step: StepPart) => Part[]): Stage[] => {
      // After a careless rename inside a branch, a job may need the release that began it, and no repair helps.
      const isAlone = (step: StepPart) => stages.some(({ parts }) => parts.includes(step));
      const step = this.#dice.pick(
        [...this.#untouched].filter((one) => change !== "careless-rename" || isAlone(one)),
      );
      this.#untouched.delete(step);
      return rewrite(stages, (part) => (part === step ? replacement(step) : undefined));
    };
    switch (change) {
      case "add":
      case "careless-add": {
        const added = when(name, [this.#step(name)]);
        if (this.#dice.chance(0.3)) return replace((step) => [step, added]);
        return insert([this.#dice.between(0, 7), added]);
      }
      case "add-pair":
        return insert(
          [1, when("lend", [this.#step("lend")])],
          [6, when("lend", [this.#step("collect")])],
        );
      case "append":
        return insert([9, this.#step(name)]);
      case "rename":
      case "careless-rename":
        return replace((step) => [when(name, [{ ...step, name }], [step])]);
      case "remove":
        return replace(() => []);
      case "remove-pair":
        return rewrite(stages, (part) =>
          part.kind === "step" && (part.name === "hold" || part.name === "settle")
            ? [when("without-hold", [], [part])]
            : undefined,
        );
    }
  }

  #step(name: string): StepPart {
    const limiter = this.#dice.chance(0.7) ? this.#dice.between(0, limiterCount - 1) : undefined;
    return { kind: "step", name, effect: name, limiter };
  }

  #publish(change: Release["change"], stages: readonly Stage[], steps: string[]): Release {
    const asksFirst = this.#dice.chance(0.4);
    this.#latest = { number: this.releases.length, change, stages, steps, asksFirst };
    this.releases.push(this.#latest);
    return this.#latest;
  }
}

/** Replaces each part for which `change` returns something. It does not look inside an `if`. */
function rewrite(
  stages: readonly Stage[],
  change: (part: Part) => readonly Part[] | undefined,
): Stage[] {
  const visit = (parts: readonly Part[]): Part[] =>
    parts.flatMap((part) =>
      part.kind === "all"
        ? { ...part, branches: part.branches.map(visit) }
        : (change(part) ?? part),
    );
  return stages.map(({ place, parts }) => ({ place, parts: visit(parts) }));
}
