import { setTimeout as pause } from "node:timers/promises";
import { archive, SummaryLog } from "../archive.ts";
import { anyOf, flowOf, type Reading, Summaries, Telemetry } from "../contract.ts";
import { Digests, writeDigest } from "../digests.ts";
import { storeLines } from "../imports.ts";
import { followLatest } from "../latest.ts";
import { joinLedger } from "../ledger.ts";
import { ownKeys } from "../owners.ts";
import { Reports } from "../reports.ts";
import { analyseSamples } from "../samples.ts";
import { inBackground, whenOpen } from "../shared-data.ts";
import { Totals } from "../totals.ts";
import type { RoleContext, Work } from "./role.ts";

/** How many readings are kept. Beyond that, the older half is dropped. */
const keptMax = 10_000;

/** Writing a report takes this long. */
const writingMs = 1_500;

/**
 * Keeps the newest readings and copies of the aggregators' replicated state. Records the summaries into an event log,
 * archives its share of them, writes reports and digests, analyses samples, imports files, and owns a share of some keys.
 */
export function recorder({ node, name, reporter, key }: RoleContext): Work {
  const readings: Reading[] = [];
  const raw = node.streams.consume(Telemetry, { peers: anyOf(flowOf(Telemetry).from) });
  void reporter.follow(raw, (reading) => keep(readings, reading));
  const aggregators = { peers: anyOf(flowOf(Summaries).from) };
  reporter.share(Summaries, { ...aggregators, group: "recorders" });
  whenOpen(node, SummaryLog, (log) => {
    node.streams.record(Summaries, log, aggregators);
    log.work("archive", archive, { concurrency: 4 });
  });
  reporter.folds(node.views.fold(Totals));
  inBackground(
    node,
    joinLedger(node, key, "observer").then((group) => reporter.keeps(group)),
  );
  followLatest(node, (latest) => reporter.shares(latest));
  whenOpen(node, Reports, (reports) =>
    reports.work(async ({ from, to }, { progress, log, signal }) => {
      progress(name);
      log("searching", readings.length, "readings"); // The inspector shows this line on the page of the job.
      await pause(writingMs, undefined, { signal });
      return {
        recorder: name,
        readings: readings.filter(({ at }) => at >= from && at < to).length,
      };
    }),
  );
  whenOpen(node, Digests, (digests) => digests.work((span, run) => writeDigest(name, span, run)));
  analyseSamples(node);
  storeLines(node);
  ownKeys(node);
  return { close: () => {} };
}

function keep(kept: Reading[], reading: Reading): void {
  kept.push(reading);
  if (kept.length > keptMax) kept.splice(0, kept.length / 2);
}
