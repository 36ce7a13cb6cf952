import type { PeerId } from "@mosaik/primitives";
import { SortedTree } from "@mosaik/primitives/sorted-tree";
import { RefusedChange } from "../errors.ts";
import {
  addFingerprints,
  emptyFingerprint,
  type Fingerprint,
  Fingerprinter,
  subtractFingerprints,
} from "../fingerprint.ts";
import {
  type BrowsedItem,
  type ChangeOutcome,
  type Content,
  type EncodedChange,
  type ItemEdit,
  type Machine,
  notApplied,
  type SavedItem,
} from "../machine.ts";
import { type CollectionKey, compareKeys, decodeList } from "../values.ts";
import {
  idle,
  type JobChange,
  type JobFields,
  type JobState,
  type JobValues,
  jobStates,
  loadJob,
  newJob,
  StoredJob,
  saveJob,
} from "./job.ts";

/** A change of a queue. */
export type JobEvent<Found = StoredJob> =
  /** A job was added or changed. */
  | { readonly kind: "set"; readonly job: Found }
  | { readonly kind: "removed"; readonly job: Found }
  | { readonly kind: "mode"; readonly mode: QueueMode };

/**
 * `running`: jobs are accepted and started. `paused`: none is started. `draining`: none is accepted, and
 * those that the queue has are still run.
 */
export type QueueMode = "running" | "paused" | "draining";

/** A registered worker: a loop of one process that runs jobs. */
export interface WorkerFields {
  /** Unique; begins with an id of its process. */
  readonly id: string;
  readonly peer: PeerId;
  /** Largest number of jobs at a time; 0 while it stops. */
  readonly slots: number;
  /** Time without a sign of life after which its leases end, ms. */
  readonly leaseMs: number;
  /** Number of its signs of life. */
  readonly beats: number;
  /** Number of jobs that were started anywhere before its last one. */
  readonly turn: number;
  /** Number of its running jobs. Follows from those. */
  readonly running: number;
}

/** A job that is added on a schedule. */
export interface ScheduleFields {
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly priority: number;
  /** The next time at which it is added, ms since 1970. */
  readonly nextMs: number;
  readonly value: Uint8Array;
}

type Head = [mode: QueueMode, permits: number, permittedMs: number, added: number, started: number];
/** The place of a job among those with the same state. */
type Place = readonly [rank: number | string, order: number];
/** The place of a worker with free slots: the one with the fewest jobs first, then the one that waits longest. */
type Turn = readonly [running: number, turn: number, id: string];

/**
 * The state of a job queue.
 *
 * 1. Every job is in exactly one state. It leaves the queue only by `remove` and, once completed, `forget`.
 * 2. A completed job never runs again.
 * 3. Each start increases `attempt`. Only the latest attempt can change a job, and at most one worker has it.
 * 4. There is no clock: leases end and delays are over when a command says so.
 */
export class JobMachine implements Machine<JobEvent> {
  readonly #codecs: JobValues;
  #jobs = new SortedTree<string, StoredJob>(compareKeys);
  #places = new Map(
    jobStates.map((state) => [state, new SortedTree<Place, StoredJob>(comparePlaces)]),
  );
  #workers = new SortedTree<string, WorkerFields>(compareKeys);
  #free = new SortedTree<Turn, string>(compareTurns);
  #schedules = new SortedTree<string, ScheduleFields>(compareKeys);
  #sum = emptyFingerprint;
  /** Number of jobs that were ever added, and number of starts. */
  #added = 0;
  #started = 0;
  #mode: QueueMode = "running";
  #permits = unlimited;
  #permittedMs = 0;

  constructor(codecs: JobValues) {
    this.#codecs = codecs;
  }

  get size(): number {
    return this.#jobs.size;
  }

  get fingerprint(): Fingerprint {
    return addFingerprints(this.#sum, printOf(this.#head()));
  }

  get content(): Content {
    return this.#codecs;
  }

  get mode(): QueueMode {
    return this.#mode;
  }

  /** Number of jobs that may start before the next `permit`; -1 without a limit. */
  get permits(): number {
    return this.#permits;
  }

  /** The time of the last `permit`, ms since 1970. */
  get permittedMs(): number {
    return this.#permittedMs;
  }

  get(key: string): StoredJob | undefined {
    return this.#jobs.get(key);
  }

  has(key: string): boolean {
    return this.#jobs.has(key);
  }

  /** Number of jobs in a state. */
  count(state: JobState): number {
    return this.#in(state).size;
  }

  /** The jobs in a state: waiting ones as they start, running ones by worker, others by time. */
  jobs(state: JobState): IterableIterator<StoredJob> {
    return this.#in(state).values();
  }

  /** The first job in that order. */
  first(state: JobState): StoredJob | undefined {
    const place = this.#in(state).first;
    return place && this.#in(state).get(place);
  }

  /** The jobs that a worker runs. */
  runBy(worker: string): IterableIterator<StoredJob> {
    return this.#in("running").values({ start: [worker, 0], end: [worker, Number.MAX_VALUE] });
  }

  worker(id: string): WorkerFields | undefined {
    return this.#workers.get(id);
  }

  get workers(): IterableIterator<WorkerFields> {
    return this.#workers.values();
  }

  get schedules(): IterableIterator<ScheduleFields> {
    return this.#schedules.values();
  }

  *browse(from?: CollectionKey): Generator<BrowsedItem> {
    const range = typeof from === "string" ? { start: from } : {};
    for (const { fields } of this.#jobs.values(range)) {
      const { key, value, priority } = fields;
      yield { key, value: this.#codecs.values.show(value), priority };
    }
  }

  edit({ kind, key, value, priority = 0 }: ItemEdit): EncodedChange {
    return kind === "put" ? ["add", [[key, priority, 0, false, value]]] : ["remove", [key]];
  }

  apply([name, ...parts]: EncodedChange, events: JobEvent[]): ChangeOutcome {
    const outcome = this.#change(name, parts, events);
    this.#start(events);
    return outcome;
  }

  /** Jobs decode their values when they are read. */
  readEvent(event: JobEvent): JobEvent {
    return event;
  }

  capture(): JobMachine {
    const twin = new JobMachine(this.#codecs);
    twin.#jobs = this.#jobs.clone();
    twin.#places = new Map([...this.#places].map(([state, tree]) => [state, tree.clone()]));
    twin.#workers = this.#workers.clone();
    twin.#free = this.#free.clone();
    twin.#schedules = this.#schedules.clone();
    twin.#sum = this.#sum;
    twin.#added = this.#added;
    twin.#started = this.#started;
    twin.#mode = this.#mode;
    twin.#permits = this.#permits;
    twin.#permittedMs = this.#permittedMs;
    return twin;
  }

  *save(): Generator<SavedItem> {
    yield ["queue", ...this.#head()];
    for (const schedule of this.#schedules.values()) yield ["schedule", ...scheduleParts(schedule)];
    for (const job of this.#jobs.values()) yield saveJob(job);
    for (const worker of this.#workers.values()) yield ["worker", ...workerParts(worker)];
  }

  load(item: SavedItem): void {
    const [kind, ...parts] = item;
    if (kind === "queue") {
      const [mode, ...counts] = parts as Head;
      this.#mode = mode;
      [this.#permits, this.#permittedMs, this.#added, this.#started] = counts;
    } else if (kind === "worker") {
      const worker = workerOf(parts);
      this.#setWorker({ ...worker, running: [...this.runBy(worker.id)].length });
    } else if (kind === "schedule") this.#setSchedule(scheduleOf(parts));
    else this.#put(loadJob(item, this.#codecs), []);
  }

  #change(name: string, parts: readonly unknown[], events: JobEvent[]): ChangeOutcome {
    switch (name) {
      case "add":
        return this.#add(decodeList(parts[0]), events);
      case "join":
        return this.#join(workerOf([...parts.slice(0, 4), 0, this.#started]), parts[4], events);
      case "leave":
        return this.#leave(parts, events);
      case "report":
        return this.#report(String(parts[0]), decodeList(parts[1]), events);
      case "due":
        return this.#due(Number(parts[0]), events);
      case "permit":
        this.#permits = Number(parts[0]);
        this.#permittedMs = Number(parts[1]);
        return { applied: true };
      case "mode":
        return this.#setMode(parts[0], events);
      case "retry":
        return this.#retry(decodeList(parts[0]), events);
      case "remove": {
        const gone = this.#known(decodeList(parts[0]));
        for (const job of gone) this.#remove(job, events);
        return counted(gone.length);
      }
      case "forget":
        return this.#forget(Number(parts[0]), Number(parts[1]), events);
      case "schedule": {
        const schedule = scheduleOf(parts);
        const {
          cron,
          timeZone,
          nextMs = schedule.nextMs,
        } = this.#schedules.get(schedule.name) ?? {};
        const isSame = cron === schedule.cron && timeZone === schedule.timeZone;
        this.#setSchedule(isSame ? { ...schedule, nextMs } : schedule); // a time that was missed is not forgotten
        return { applied: true };
      }
      case "fire":
        return this.#fire(parts, events);
      case "unschedule":
        return { applied: this.#dropSchedule(String(parts[0])) };
      default:
        throw new RefusedChange(`a queue does not support the change "${name}"`);
    }
  }

  /** Adds jobs whose keys are new. Returns the number of added ones, and the places of the others in the list. */
  #add(jobs: readonly unknown[], events: JobEvent[]): ChangeOutcome {
    if (this.#mode === "draining")
      throw new RefusedChange("the queue is draining and accepts no jobs until it is resumed");
    const known: number[] = [];
    const added = new Map<string, JobFields>();
    for (const [at, fields] of jobs.map(newJob).entries()) {
      if (this.#jobs.has(fields.key) || added.has(fields.key)) known.push(at);
      else added.set(fields.key, { ...fields, order: this.#added++ });
    }
    // If a worker has a free slot, no job waits: these start at once, in the order in which they would wait.
    for (const fields of [...added.values()].sort((a, b) => b.priority - a.priority)) {
      const run = fields.state === "waiting" && this.#nextRun(fields);
      this.#put(new StoredJob(run ? { ...fields, ...run } : fields, this.#codecs), events);
    }
    return { applied: added.size > 0, more: [added.size, ...known] };
  }

  /**
   * Registers a worker, or changes its slots. The workers of an earlier process of the same node are gone,
   * since a node runs in one process.
   */
  #join(worker: WorkerFields, isLimited: unknown, events: JobEvent[]): ChangeOutcome {
    // A new queue with a rate limit waits for its first permits.
    if (isLimited === true && this.#started === 0 && this.#permits === unlimited) this.#permits = 0;
    const before = this.#workers.get(worker.id);
    if (before !== undefined) {
      const { slots, leaseMs } = worker;
      this.#setWorker({ ...before, slots, leaseMs, beats: before.beats + 1 });
      return { applied: true };
    }
    for (const other of this.#workers.values()) {
      if (other.peer === worker.peer && processOf(other.id) !== processOf(worker.id))
        this.#end(other, true, new Map(), events);
    }
    this.#setWorker(worker);
    return { applied: true };
  }

  /**
   * Removes a worker: at its own wish, or as lost, unless it gave a sign of life after `beats`. Its jobs wait
   * again, some of them until a time.
   */
  #leave([id, beats, later]: readonly unknown[], events: JobEvent[]): ChangeOutcome {
    const worker = this.#workers.get(String(id));
    const isLost = typeof beats === "number";
    if (worker === undefined || (isLost && worker.beats !== beats)) return notApplied;
    this.#end(worker, isLost, new Map(decodeList(later) as [string, number][]), events);
    return { applied: true };
  }

  #end(
    worker: WorkerFields,
    isLost: boolean,
    later: ReadonlyMap<string, number>,
    events: JobEvent[],
  ): void {
    for (const job of this.runBy(worker.id)) {
      const losses = job.losses + Number(isLost);
      const atMs = later.get(job.key);
      if (atMs === undefined) this.#update(job, { ...idle, state: "waiting", losses }, events);
      else this.#update(job, { ...idle, state: "delayed", losses, atMs }, events);
    }
    this.#dropWorker(worker.id);
  }

  /**
   * Applies the reports of a worker on its runs, which are a sign of life also if there are none. Not applied
   * if the worker is not registered any more. Each report counts once, however often it arrives.
   */
  #report(id: string, reports: readonly unknown[], events: JobEvent[]): ChangeOutcome {
    const worker = this.#workers.get(id);
    if (worker !== undefined) this.#setWorker({ ...worker, beats: worker.beats + 1 });
    for (const report of reports) {
      const [kind, key, attempt, atMs, detail, isFinal] = decodeList(report);
      const job = this.#jobs.get(String(key));
      if (job === undefined || job.attempt !== attempt) continue;
      const { state } = job;
      const output = detail instanceof Uint8Array ? detail.slice() : undefined;
      // Also if the lease has ended: as long as there is no later attempt, this one has done the work.
      if (kind === "completed" && state !== "completed" && state !== "failed")
        this.#update(job, { ...idle, state: "completed", atMs: Number(atMs), output }, events);
      if (state !== "running") continue;
      if (kind === "progress") this.#update(job, { output }, events);
      if (kind === "released") this.#update(job, { ...idle, state: "waiting" }, events);
      if (kind === "failed") {
        const next = isFinal === true ? "failed" : "delayed";
        const failed = { error: String(detail), failures: job.failures + 1, atMs: Number(atMs) };
        this.#update(job, { ...idle, ...failed, state: next }, events);
      }
    }
    return { applied: worker !== undefined };
  }

  /** Ends the delays that are over, up to a limit. */
  #due(nowMs: number, events: JobEvent[]): ChangeOutcome {
    let count = 0;
    for (; count < stepMax; count++) {
      const job = this.first("delayed");
      if (job === undefined || job.atMs > nowMs) break;
      this.#update(job, { state: "waiting" }, events);
    }
    return counted(count);
  }

  #setMode(mode: unknown, events: JobEvent[]): ChangeOutcome {
    if (mode !== "running" && mode !== "paused" && mode !== "draining")
      throw new RefusedChange(`unknown mode "${mode}": expected "running", "paused" or "draining"`);
    if (mode === this.#mode) return notApplied;
    this.#mode = mode;
    events.push({ kind: "mode", mode });
    return { applied: true };
  }

  /** Sends dead letters back. */
  #retry(keys: readonly unknown[], events: JobEvent[]): ChangeOutcome {
    const failed = this.#known(keys).filter(({ state }) => state === "failed");
    for (const job of failed)
      this.#update(job, { state: "waiting", failures: 0, losses: 0 }, events);
    return counted(failed.length);
  }

  /** Removes jobs that completed before a time, and the oldest ones beyond a number; up to a limit. */
  #forget(beforeMs: number, most: number, events: JobEvent[]): ChangeOutcome {
    let count = 0;
    for (; count < stepMax; count++) {
      const job = this.first("completed");
      if (job === undefined || (job.atMs >= beforeMs && this.count("completed") <= most)) break;
      this.#remove(job, events);
    }
    return counted(count);
  }

  /** Adds the job of a schedule for one of its times, which happens once. */
  #fire([name, atMs, nextMs, key]: readonly unknown[], events: JobEvent[]): ChangeOutcome {
    const schedule = this.#schedules.get(String(name));
    if (schedule === undefined || schedule.nextMs !== atMs || this.#mode === "draining")
      return notApplied;
    this.#setSchedule({ ...schedule, nextMs: Number(nextMs) });
    return this.#add([[key, schedule.priority, atMs, false, schedule.value]], events);
  }

  /** Gives waiting jobs to the workers with free slots. */
  #start(events: JobEvent[]): void {
    for (let job = this.first("waiting"); job; job = this.first("waiting")) {
      const run = this.#nextRun(job);
      if (run === undefined) return;
      this.#update(job, run, events);
    }
  }

  /** Takes a free slot for a job, and returns the fields of its run; `undefined` if none may start now. */
  #nextRun({ attempt }: Pick<JobFields, "attempt">): JobChange | undefined {
    const worker = this.#free.first?.[2];
    if (worker === undefined || this.#mode === "paused" || this.#permits === 0) return undefined;
    if (this.#permits > 0) this.#permits--;
    this.#started++;
    return { state: "running", worker, attempt: attempt + 1, output: undefined };
  }

  #in(state: JobState): SortedTree<Place, StoredJob> {
    return this.#places.get(state) as SortedTree<Place, StoredJob>; // there is one for each state
  }

  #known(keys: readonly unknown[]): StoredJob[] {
    return keys.flatMap((key) => this.#jobs.get(String(key)) ?? []);
  }

  #update(job: StoredJob, changes: JobChange, events: JobEvent[]): void {
    this.#take(job);
    this.#put(job.with(changes), events);
  }

  /** Adds a job that the queue does not have, or that was taken. */
  #put(job: StoredJob, events: JobEvent[]): void {
    this.#jobs.set(job.key, job);
    this.#in(job.state).set(placeOf(job.fields), job);
    this.#sum = addFingerprints(this.#sum, job.fingerprint);
    this.#countRun(job, 1);
    events.push({ kind: "set", job });
  }

  #remove(job: StoredJob, events: JobEvent[]): void {
    this.#take(job);
    this.#jobs.delete(job.key);
    events.push({ kind: "removed", job });
  }

  #take(job: StoredJob): void {
    this.#in(job.state).delete(placeOf(job.fields));
    this.#sum = subtractFingerprints(this.#sum, job.fingerprint);
    this.#countRun(job, -1);
  }

  #countRun({ state, fields }: StoredJob, by: number): void {
    const worker = state === "running" ? this.#workers.get(fields.worker) : undefined;
    if (worker === undefined) return;
    this.#free.delete(turnOf(worker));
    const turn = by > 0 ? this.#started : worker.turn;
    this.#placeWorker({ ...worker, turn, running: worker.running + by });
  }

  #setWorker(worker: WorkerFields): void {
    this.#dropWorker(worker.id);
    this.#placeWorker(worker);
    this.#sum = addFingerprints(this.#sum, printOf(registration(worker)));
  }

  #placeWorker(worker: WorkerFields): void {
    this.#workers.set(worker.id, worker);
    if (worker.running < worker.slots) this.#free.set(turnOf(worker), worker.id);
  }

  #dropWorker(id: string): void {
    const worker = this.#workers.get(id);
    if (worker === undefined) return;
    this.#workers.delete(id);
    this.#free.delete(turnOf(worker));
    this.#sum = subtractFingerprints(this.#sum, printOf(registration(worker)));
  }

  #setSchedule(schedule: ScheduleFields): void {
    this.#dropSchedule(schedule.name);
    this.#schedules.set(schedule.name, schedule);
    this.#sum = addFingerprints(this.#sum, printOf(scheduleParts(schedule)));
  }

  #dropSchedule(name: string): boolean {
    const schedule = this.#schedules.get(name);
    if (schedule === undefined) return false;
    this.#sum = subtractFingerprints(this.#sum, printOf(scheduleParts(schedule)));
    return this.#schedules.delete(name);
  }

  #head(): Head {
    return [this.#mode, this.#permits, this.#permittedMs, this.#added, this.#started];
  }
}

/** Largest number of jobs that one command moves or forgets: members apply it without a pause. */
const stepMax = 1_000;
const unlimited = -1;

function placeOf({ state, order, priority, atMs, worker }: JobFields): Place {
  const rank = state === "waiting" ? -priority : state === "running" ? worker : atMs;
  return [rank, order];
}

function turnOf({ running, turn, id }: WorkerFields): Turn {
  return [running, turn, id];
}

function workerParts(worker: WorkerFields): (string | number)[] {
  return [...registration(worker), worker.turn];
}

/** The part of a worker that starts of jobs do not change. The fingerprints of the jobs have the rest. */
function registration({ id, peer, slots, leaseMs, beats }: WorkerFields): (string | number)[] {
  return [id, peer, slots, leaseMs, beats];
}

function workerOf(parts: readonly unknown[]): WorkerFields {
  const [id, peer, slots, leaseMs, beats, turn] = parts;
  const texts = { id: String(id), peer: peer as PeerId }; // only compared
  const counts = { slots: Number(slots), leaseMs: Number(leaseMs), beats: Number(beats) };
  return { ...texts, ...counts, turn: Number(turn), running: 0 };
}

/** The process of a worker: the part of its id before the slash. */
function processOf(worker: string): string {
  return worker.slice(0, worker.indexOf("/"));
}

function scheduleParts(schedule: ScheduleFields): (string | number | Uint8Array)[] {
  const { name, cron, timeZone, priority, nextMs, value } = schedule;
  return [name, cron, timeZone, priority, nextMs, value];
}

function scheduleOf([
  name,
  cron,
  timeZone,
  priority,
  nextMs,
  value,
]: readonly unknown[]): ScheduleFields {
  if (!(value instanceof Uint8Array)) throw new RefusedChange("a scheduled job needs a value");
  const texts = { name: String(name), cron: String(cron), timeZone: String(timeZone) };
  return { ...texts, priority: Number(priority), nextMs: Number(nextMs), value };
}

function printOf(parts: readonly (string | number | Uint8Array)[]): Fingerprint {
  const print = new Fingerprinter();
  for (const part of parts) part instanceof Uint8Array ? print.bytes(part) : print.key(part);
  return print.finish();
}

function counted(count: number): ChangeOutcome {
  return { applied: count > 0, more: [count] };
}

/** Compares places of the same state, whose ranks have the same type. */
function comparePlaces(a: Place, b: Place): number {
  return a[0] === b[0] ? a[1] - b[1] : a[0] < b[0] ? -1 : 1;
}

function compareTurns(a: Turn, b: Turn): number {
  return a[0] - b[0] || a[1] - b[1] || compareKeys(a[2], b[2]);
}
