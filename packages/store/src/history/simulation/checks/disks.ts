import type { Found } from "../events.ts";
import type { KeeperRole } from "../plan.ts";
import type { Run } from "./run.ts";
import type { Truth } from "./truth.ts";

/** What has been promised about the disks at the moment when they are copied. */
export interface Promised {
  /** The number of confirmations of each run. */
  readonly confirmed: ReadonlyMap<Run, number>;
  /** The `durableItems` in the status of each keeper. */
  readonly durable: ReadonlyMap<number, number>;
  /** For each run, the items before this one have expired. */
  readonly expiredTo: ReadonlyMap<Run, number>;
  readonly atMs: number;
}

/** What is known about the disk of a keeper. */
interface Disk {
  readonly role: KeeperRole;
  /** The items that the previous audit found, and those that an audit found and a later one did not. */
  held: Map<Run, Set<number>>;
  readonly dropped: Map<Run, Set<number>>;
}

/** The largest item with its framing is smaller than this. */
const itemBytesMax = 3_200;

/** Confirmed and durable items survive until a limit drops them, and dropped items never come back. */
export class DiskChecks {
  readonly #truth: Truth;
  readonly #disks = new Map<number, Disk>();
  /** When each burst of a run was sent, and where it ends. */
  readonly #bursts = new Map<Run, { readonly to: number; readonly atMs: number }[]>();

  constructor(truth: Truth) {
    this.#truth = truth;
    for (const [process, { roles }] of truth.plan.processes.entries()) {
      const role = roles.find((each) => each.is === "keeper");
      if (role?.isDurable) this.#disks.set(process, { role, held: new Map(), dropped: new Map() });
    }
  }

  /** The processes that keep the stream on a disk. */
  get keepers(): number[] {
    return [...this.#disks.keys()];
  }

  sending(run: Run, to: number, atMs: number): void {
    const bursts = this.#bursts.get(run) ?? [];
    this.#bursts.set(run, bursts);
    bursts.push({ to, atMs });
  }

  /** Compares what was found on some of the disks with what was promised. Returns the violations. */
  check(promised: Promised, found: ReadonlyMap<number, Found>): string[] {
    const violations: string[] = [];
    for (const [process, disk] of this.#disks) {
      const own = found.get(process);
      if (own === undefined) continue;
      const faults = this.#checkDisk(process, disk, own, promised);
      for (const fault of faults) violations.push(`the disk of ${process} ${fault}`);
    }
    for (const [run, count] of promised.confirmed) {
      for (const n of run.confirmed.slice(0, count)) {
        const mayHaveIt = ([process, disk]: [number, Disk]): boolean =>
          !found.has(process) ||
          disk.held.get(run)?.has(n) === true ||
          this.#mayHaveDropped(disk, run, n, promised.atMs);
        const copies = [...this.#disks].filter(mayHaveIt).length;
        if (copies >= run.confirm) continue;
        violations.push(`${run.id}#${n} was confirmed by ${run.confirm} and is on ${copies} disks`);
        break;
      }
    }
    return violations;
  }

  #checkDisk(process: number, disk: Disk, found: Found, promised: Promised): string[] {
    const durable = promised.durable.get(process) ?? 0;
    const faults = [...found.faults];
    const before = disk.held;
    disk.held = new Map();
    let count = 0;
    for (const [id, ranges] of Object.entries(found.items)) {
      const run = this.#truth.run(id);
      const held = new Set<number>();
      disk.held.set(run, held);
      for (const [from, to] of ranges) for (let n = from; n < to; n++) held.add(n);
      for (const n of held) {
        run.stored.set(n, (run.stored.get(n) ?? new Set<number>()).add(process));
        run.storedTo = Math.max(run.storedTo, n + 1);
        if (disk.dropped.get(run)?.has(n)) faults.push(`has ${id}#${n} again after dropping it`);
      }
      count += held.size;
    }
    this.#truth.count("audited", count);
    for (const [run, held] of before) {
      const gone = [...held].filter((n) => !disk.held.get(run)?.has(n));
      const lost = gone.find((n) => !this.#mayHaveDropped(disk, run, n, promised.atMs));
      if (lost !== undefined) faults.push(`has lost ${run.id}#${lost}`);
      disk.dropped.set(run, new Set([...(disk.dropped.get(run) ?? []), ...gone]));
    }
    if (Object.keys(disk.role.limits).length === 0 && count < durable) {
      faults.push(`has ${count} items, although the status called ${durable} durable`);
    }
    for (const { run, n } of found.marks) {
      const expiredTo = promised.expiredTo.get(this.#truth.run(run)) ?? 0;
      if (n < expiredTo) faults.push(`still has the bytes of the expired ${run}#${n}`);
    }
    return faults;
  }

  /** True if the limits of a keeper explain why it lacks an item. */
  #mayHaveDropped({ role, held }: Disk, run: Run, n: number, nowMs: number): boolean {
    const { items = Infinity, bytes = Infinity, ageMs = Infinity } = role.limits;
    // Ages are exact to two seconds.
    const sentAtMs = this.#bursts.get(run)?.find(({ to }) => n < to)?.atMs ?? nowMs;
    if (nowMs - sentAtMs > ageMs - 2_000) return true;
    const [oldest = Infinity] = held.get(run) ?? [];
    if (oldest < n) return false;
    // The oldest items go first, so only other runs and later items of this one can have taken the room. A block of an
    // eighth of the limit is dropped at once.
    let rivals = -n;
    for (const { offered } of this.#truth.runs.values()) rivals += offered;
    return rivals > Math.min(items, bytes / itemBytesMax) * (7 / 8);
  }
}
