import { isMosaikError, type Queue, type SharedMap } from "mosaik";
import { Calibrate } from "../calibration.ts";
import { anyOf, flowOf, Summaries, type Summary, Telemetry } from "../contract.ts";
import { takeCredit } from "../credits.ts";
import { Digests, digestMs } from "../digests.ts";
import { Latest } from "../latest.ts";
import { joinLedger, type LedgerGroup } from "../ledger.ts";
import { add, type Ranges } from "../ranges.ts";
import { type Report, Reports, type Span } from "../reports.ts";
import { inBackground, whenOpen } from "../shared-data.ts";
import { SummaryWindow } from "../window.ts";
import type { RoleContext, Work } from "./role.ts";

/** A summary is made this often. */
const windowMs = 1_000;
/** A report covers this much time. */
const reportMs = 2_000;
/** Readings are entered into the ledger this often. */
const entryMs = 100;
/** A credit is taken at most this often. */
const creditMs = 250;
/** Largest number of entries in flight; later readings are added to the next entry. */
const entriesMax = 256;

/**
 * Consumes all readings and produces a summary of each window of time. Replicates a ledger with the other
 * aggregators, and is a data node. Shares its newest summary, takes credits, orders reports and digests, and tells sensors the time.
 */
export function aggregator({ node, name, reporter, key }: RoleContext): Work {
  const window = new SummaryWindow();
  const bookkeeper = new Bookkeeper(node.peer);
  const readings = node.streams.consume(Telemetry, { peers: anyOf(flowOf(Telemetry).from) });
  void reporter.follow(readings, (reading, sensor) => {
    window.add(sensor, reading);
    bookkeeper.add();
  });
  const summaries = node.streams.produce(Summaries, {
    allow: anyOf(flowOf(Summaries).to),
    requiredGroups: ["recorders"],
    recent: { items: 600 }, // for recordings that start late or are cut off
  });
  reporter.produces(summaries);
  let latest: SharedMap<string, Summary> | undefined;
  let reports: Queue<Span, Report> | undefined;
  const timers = [
    setInterval(() => {
      const summary = window.close(Date.now(), windowMs);
      if (summary.readings === 0) return;
      summaries.trySend(summary);
      // A failed write is not repeated: the next summary is newer.
      latest?.set(name, summary).catch(() => {});
      // All aggregators order the same report, so one that fails does not matter: the id makes it one job.
      const to = Math.floor(Date.now() / reportMs) * reportMs;
      reports?.add({ from: to - reportMs, to }, { id: `report ${to}` }).catch(() => {});
    }, windowMs),
  ];
  whenOpen(node, Latest, (opened) => {
    latest = opened;
    let isTransferring = false;
    const next = (): void => {
      // One at a time, so that they do not pile up without a quorum. One that fails has happened wholly or not at all.
      if (isTransferring) return;
      isTransferring = true;
      void takeCredit(node, name)
        .catch(() => {})
        .finally(() => {
          isTransferring = false;
        });
    };
    timers.push(setInterval(next, creditMs));
  });
  whenOpen(node, Reports, (opened) => {
    reports = opened;
  });
  whenOpen(node, Digests, (digests) => {
    const order = (): void => {
      // As with reports, the id makes the orders of all aggregators one job.
      const from = Math.floor(Date.now() / digestMs) * digestMs;
      digests.add({ from, to: from + digestMs }, { id: `digest ${from}` }).catch(() => {});
    };
    timers.push(setInterval(order, reportMs));
  });
  node.functions.serve(Calibrate, () => Date.now());
  const joined = joinLedger(node, key, "normal").then((group) => {
    reporter.keeps(group, () => bookkeeper.acknowledged);
    timers.push(setInterval(() => void bookkeeper.enter(group), entryMs));
  });
  inBackground(node, joined);
  return { close: () => timers.forEach(clearInterval) };
}

/** Enters readings into the ledger and remembers what was acknowledged. */
class Bookkeeper {
  /** An id for this start of the process, whose entries are numbered from 1. */
  readonly #writer: string;
  #number = 0;
  #readings = 0;
  #underWay = 0;
  #acknowledged: Ranges = [];

  constructor(peer: string) {
    this.#writer = `${peer.slice(0, 8)}/${process.pid}`;
  }

  /** Counts a reading. */
  add(): void {
    this.#readings += 1;
  }

  get acknowledged(): { readonly writer: string; readonly ranges: Ranges } {
    return { writer: this.#writer, ranges: this.#acknowledged };
  }

  /** Writes an entry for the new readings. If no leader accepted it, they are written again later. */
  async enter(group: LedgerGroup): Promise<void> {
    if (this.#readings === 0 || this.#underWay >= entriesMax) return;
    const readings = this.#readings;
    const number = ++this.#number;
    this.#readings = 0;
    this.#underWay += 1;
    try {
      await group.execute("record", { writer: this.#writer, number, readings });
      this.#acknowledged = add(this.#acknowledged, number) ?? this.#acknowledged;
    } catch (error) {
      if (!isMosaikError(error)) throw error;
      if (isMosaikError(error, "NO_QUORUM")) this.#readings += readings;
    } finally {
      this.#underWay -= 1;
    }
  }
}
