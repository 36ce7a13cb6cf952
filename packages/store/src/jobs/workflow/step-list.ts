import { equalBytes } from "@mosaik/primitives/internal";
import { encodeKey } from "../../engine/encoding/key-format.ts";
import type { Key } from "../../engine/table.ts";
import { checkStepName } from "./define-signal.ts";
import {
  isListRecord,
  isNarrowerList,
  listChange,
  listKey,
  markChange,
  nameToList,
  narrowerListChange,
} from "./list-records.ts";
import type { StepKind, StepRecord } from "./operations/step-layout.ts";
import type { StepChange } from "./operations/step-report.ts";
import { StepNames } from "./step-names.ts";

/** What a {@link StepList} needs of its step log. */
interface ListStepLog {
  readonly hasEnded: boolean;
  /** Defined if the job is undoing its steps. */
  readonly ending: object | undefined;
  get(name: Key): object | undefined;
  /** The name of a record that shows that the job has come further than its handler has in this run. */
  findRecordAhead(): string | undefined;
  awake(): Promise<void> | undefined;
  store(change: StepChange): Promise<void>;
  decline(message: string): never;
}

/** The names with which a job began. */
type JobNames = Pick<StepNames, "entries" | "has">;

const noNames = new StepNames([]);

/**
 * Decides from the names that a worker lists, and those with which a job began, what the worker may do with the job.
 *
 * 1. The worker lists every name that the handler uses, and every name of which the job has a record.
 * 2. A name that the job lists too, or of which it has a record, runs at any moment.
 * 3. Any other name is new to the job. It runs only if it can be neither another name for one of the job's steps, nor
 *    come before something that the job has done.
 *
 * Otherwise the job is declined. A *mark* counts as a record of a name. The job gets one when {@link has} answers true,
 * because the handler then acts on the answer, and before a new step begins, because that may be interrupted.
 *
 * A worker that lacks some of the job's names may take the job past a question that nobody has asked yet, and run the old
 * step there. So the job stores that worker's list first, and {@link has} is false for what it lacks. That changes no
 * answer, because the worker would have declined a job with a mark of such a name.
 */
export class StepList {
  readonly #stepLog: ListStepLog;
  readonly #ofWorker: StepNames;
  #ofJob: JobNames;
  /** The record with the job's list, if an earlier run has stored it. */
  #stored: StepRecord | undefined;
  #hasList = false;
  /** The lists of the workers that have continued the job without some of its names. */
  readonly #narrower = new Map<Key, StepNames>();
  /** Whether this worker's list has yet to be stored among those. */
  #mustNarrow = false;
  /** The numbers of the records that earlier runs have stored, by their names. It is emptied once they are checked. */
  readonly #loaded = new Map<string, number>();
  readonly #marks = new Set<string>();
  /** Whether rule 3 was met. It stays met, because all further records are from this run. */
  #takesNewNames = false;
  #storing: Promise<void> | undefined;

  constructor(stepLog: ListStepLog, ofWorker: StepNames = noNames) {
    this.#stepLog = stepLog;
    this.#ofWorker = ofWorker;
    this.#ofJob = ofWorker;
  }

  /** The number of records that the lists and the marks take. */
  get recordCount(): number {
    return Number(this.#hasList) + this.#narrower.size + this.#marks.size;
  }

  /**
   * Resolves when the lists and the marks are stored, and is `undefined` if they are. A change of the step log need not
   * wait for it, because changes are stored in order. It rejects if the run ends first.
   */
  get storing(): Promise<void> | undefined {
    return this.#storing;
  }

  /** Notes a record of an earlier run. @throws the reason if it declines the job. */
  learn(key: Key, record: StepRecord): void {
    if (key === listKey) this.#stored = record;
    if (isNarrowerList(key) && record.output !== null)
      this.#narrower.set(key, this.#decode(record.output));
    const name = nameToList(key);
    if (name === undefined) return;
    this.#loaded.set(name, record.number);
    if (isListRecord(key)) this.#marks.add(name);
  }

  /** Call this when all records of earlier runs are known. @throws the reason if it declines the job. */
  checkRecords(): void {
    const unlisted = [...this.#loaded.keys()].find((name) => !this.#ofWorker.has(name));
    if (this.#stored !== undefined) {
      this.#hasList = true;
      this.#ofJob = this.#readList(this.#stored);
      this.#mustNarrow =
        this.#findDropped() !== undefined && ![...this.#narrower.values()].includes(this.#ofWorker);
    } else if (this.#loaded.size > 0 && this.#ofWorker !== noNames) {
      // A job that a worker of 9b0124bb5 has begun has no list. If it has evidently begun with other names than this
      // worker's, the next worker must know that too. The report of a decline is applied after this change.
      this.#storeList(unlisted === undefined ? this.#ofWorker : undefined);
    }
    this.#loaded.clear();
    if (unlisted === undefined) return;
    this.#stepLog.decline(
      `the job has run or asked for "${unlisted}", which this worker does not list; deploy a release that has this ` +
        `step, or add "${unlisted}" to the option steps of work(), which lets the job go on without it; but a ` +
        `renamed step then repeats under its old name, unless the handler chooses its name with run.has("${unlisted}")`,
    );
  }

  /** `run.has()`. */
  has(name: string): boolean {
    checkStepName("the step in run.has()", name);
    const stepLog = this.#stepLog;
    if (!this.#ofWorker.has(name)) {
      // A suspended run could not report its end.
      const waking = stepLog.awake();
      if (waking === undefined) return stepLog.decline(describeUnlisted(name));
      waking.then(() => stepLog.decline(describeUnlisted(name))).catch(() => {});
      throw new Error(describeUnlisted(name));
    }
    const isListed = this.#ofJob.has(name) && (this.#marks.has(name) || !this.#wasMissing(name));
    // A job that undoes its steps replays its handler only to find them.
    if (isListed && !stepLog.hasEnded && stepLog.ending === undefined) this.#mark(name);
    return isListed;
  }

  /** Call this before a step, a wait or a child begins or is replayed. Returns why the job must be declined, if it must. */
  admit(name: string, key: Key, kind: StepKind): string | undefined {
    if (!this.#ofWorker.has(name)) return describeUnlisted(name);
    this.#storeList(this.#ofWorker);
    if (this.#stepLog.get(key) !== undefined) return undefined;
    if (!this.#ofJob.has(name) && !this.#marks.has(name)) {
      const objection = this.#takesNewNames ? undefined : this.#objectToNewName(name);
      if (objection !== undefined) return objection;
      this.#takesNewNames = true;
      // A wait or a child has a record from its beginning.
      if (kind === "step") this.#mark(name);
    } else if (this.#wasMissing(name)) {
      // The handler has not asked. If a later release does, it must learn of this step, or it would run the old one too.
      this.#mark(name);
    }
    if (this.#mustNarrow) this.#narrow();
    return undefined;
  }

  /** Whether a worker that lacks a name has continued the job. */
  #wasMissing(name: string): boolean {
    for (const names of this.#narrower.values()) if (!names.has(name)) return true;
    return false;
  }

  /** An entry of the job's list that the worker does not list. */
  #findDropped(): string | undefined {
    if (this.#ofJob === this.#ofWorker) return undefined;
    return this.#ofJob.entries.find((entry) => !this.#ofWorker.has(entry));
  }

  #objectToNewName(name: string): string | undefined {
    const lacks = `the job began with a list of steps that lacks "${name}"`;
    const dropped = this.#findDropped();
    if (dropped !== undefined) {
      return (
        `${lacks} and has "${dropped}", which this worker does not list; deploy the release that began the job, or ` +
        `list both names: if they are different steps, or "${dropped}" was never used, that is enough; only if one is ` +
        `another name for the other, choose with run.has("${name}") ? "${name}" : "${dropped}"`
      );
    }
    const ahead = this.#stepLog.findRecordAhead();
    if (ahead === undefined) return undefined;
    return (
      `${lacks}, and has already come to "${ahead}"; deploy the release that began the job, or run "${name}" ` +
      `only if run.has("${name}")`
    );
  }

  #readList({ output, number }: StepRecord): JobNames {
    if (output !== null) return this.#decode(output);
    // These are names, so a `*` in them stands for itself.
    const entries = [...this.#loaded].flatMap(([name, at]) => (at < number ? [name] : []));
    const names = new Set(entries);
    return { entries, has: (name) => names.has(name) };
  }

  #decode(output: Uint8Array): StepNames {
    if (equalBytes(output, this.#ofWorker.encoded)) return this.#ofWorker;
    const unreadable = "this release cannot read the job's list of steps";
    return StepNames.decode(output) ?? this.#stepLog.decline(unreadable);
  }

  #narrow(): void {
    const change = narrowerListChange(this.#narrower.size, this.#ofWorker);
    this.#mustNarrow = false;
    this.#narrower.set(change.name, this.#ofWorker);
    this.#store(change);
  }

  #storeList(names: StepNames | undefined): void {
    if (this.#hasList) return;
    this.#hasList = true;
    this.#store(listChange(names));
  }

  #mark(name: string): void {
    if (this.#marks.has(name) || this.#stepLog.get(encodeKey(name)) !== undefined) return;
    this.#storeList(this.#ofWorker);
    this.#marks.add(name);
    this.#store(markChange(name));
  }

  #store(change: StepChange): void {
    const stepLog = this.#stepLog;
    const stored = stepLog.awake()?.then(() => stepLog.store(change)) ?? stepLog.store(change);
    const storing = stored.then(() => {
      if (this.#storing === storing) this.#storing = undefined;
    });
    // It is rejected only if the run has ended.
    storing.catch(() => {});
    this.#storing = storing;
  }
}

function describeUnlisted(name: string): string {
  return (
    `the handler uses the name "${name}", which its worker does not list; add it to the option steps, as in ` +
    `work(handler, { steps: [${JSON.stringify(name)}] }), where a * stands for any text, such as an id`
  );
}
