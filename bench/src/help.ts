import { subjects } from "./subjects.ts";

const benchmarks = Object.entries(subjects).map(
  ([name, { summary }]) => `  ${name.padEnd(11)}${summary}`,
);

/** The output of `pnpm bench help`. */
export const help = `Measures mosaik and other systems side by side on this machine.

Usage:
  pnpm bench BENCHMARK [options]   Run a benchmark
  pnpm bench list                  List the cases of all benchmarks
  pnpm bench pages                 Regenerate the README and docs/ from bench/results

Benchmarks:
${benchmarks.join("\n")}

Options:
  --quick           Run only the main cases, with fewer and shorter rounds. This takes
                    a few minutes on two cores.
  --case NAME       Run only the cases with this name or prefix. Can be repeated.
  --side NAME       Run only this side, such as "ours" or "nats". Can be repeated.
  --baseline DIR    Also measure the built checkout in this folder (speed, event-logs,
                    recording, cliffs, machines, size and weight).
  --megabytes N     The amount of data in the cases copy and catch-up of size.
  --json            Print one JSON object per case instead of tables.
  --profile FOLDER  Write a CPU profile of each process to this folder.
  --page            Run the cases of the report, those of Compare three times.
                    Replace the figures in bench/results, and update the report, the
                    comparison and the README. With --case, measure only these cases
                    again, on the same day, commit and machine.
  --runs N          Run each case this many times.
  --rounds N        Let the sides take this many turns in a run (speed, event-logs,
                    recording, cliffs and machines).

If the server of another side is not installed, that side is skipped with a note on stderr.
Figures differ between machines and between runs, so only compare figures from the same run.
docs/benchmarks explains what each benchmark compares.`;
