import { cpSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { seededRandom } from "@mosaik/primitives";
import { Dice } from "@mosaik/simulator/dice";
import { createProcessReaper, freePort } from "@mosaik/testing/processes";
import { Model } from "../model.ts";
import { drawPlan } from "../plan.ts";
import { Story } from "../story.ts";
import { ProcessStage } from "./stage.ts";

/*
 * The stories and the model of `pnpm sim streams`, played by real processes that are killed, paused and restarted:
 *
 *   pnpm soak streams [--minutes 10] [--seed 1]
 *
 * It plays one story after the other, each with a minute of faults, until the time is over. The seed decides the roles
 * and the faults, but not their timing. The last line is the result. After a violation it stops, and keeps the events
 * and the output of that story.
 */

const { values } = parseArgs({
  allowPositionals: true,
  options: {
    minutes: { type: "string", default: "10" },
    seed: { type: "string", default: "1" },
  },
});

const note = (line: string): boolean => process.stderr.write(`${line}\n`);
const endsAt = Date.now() + Number(values.minutes) * 60_000;
const root = mkdtempSync(join(tmpdir(), "mosaik-soak-"));
const reaper = createProcessReaper("soak of streams", root);
const totals: Record<string, number> = {};
const violations: string[] = [];
let stories = 0;

while (Date.now() < endsAt && violations.length === 0) {
  const seed = Number(values.seed) + stories++;
  const dice = new Dice(seededRandom(seed));
  const lastsMs = Math.min(60_000, endsAt - Date.now());
  const model = new Model({
    ...drawPlan(dice, "faults", "all-roles"),
    lastsMs,
    faultEveryMs: 2_000,
  });
  const ports = new Set<number>();
  while (ports.size < model.truth.plan.processes.length) ports.add(await freePort());
  const folder = join(root, `${seed}`);
  mkdirSync(folder);
  const stage = new ProcessStage(model, folder, [...ports], reaper);
  const story = new Story(stage, model, dice);
  try {
    await story.play();
    await story.end();
  } finally {
    await stage.close();
  }
  const { counts } = model.truth;
  note(`seed ${seed}: ${JSON.stringify(counts)}`);
  for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  violations.push(...model.truth.violations);
  if (violations.length > 0) {
    const kept = mkdtempSync(join(tmpdir(), "mosaik-violation-"));
    cpSync(folder, kept, { recursive: true, filter: (path) => !path.includes("disk-") });
    note(`${violations.slice(0, 20).join("\n")}\nthe events are in ${kept}`);
  }
  rmSync(folder, { recursive: true });
}

await reaper.close();
process.stdout.write(`${JSON.stringify({ stories, violations: violations.length, ...totals })}\n`);
process.exitCode = violations.length === 0 ? 0 : 1;
