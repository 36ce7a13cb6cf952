import { relative } from "node:path";
import type { Reporter, SerializedError, TestCase, TestModule, Vitest } from "vitest/node";

/** The time between two lines of progress, in milliseconds. */
const progressEveryMs = 10_000;

/** Matches a line of progress. */
export const progressLine: RegExp = /^\d+ of \d+ files done/;

/** Matches a line with the duration of a file. */
export const durationLine: RegExp = /^ *\d+\.\d s {2}\S+$/;

/** Returns the thirty longest of such lines, the longest first. */
export function slowest(lines: readonly string[]): readonly string[] {
  return lines.toSorted((a, b) => Number.parseFloat(b) - Number.parseFloat(a)).slice(0, 30);
}

/** The time that it took to load a file and to run its tests, beside its path. */
function formatDuration(module: TestModule): string {
  const { collectDuration, duration } = module.diagnostic();
  const seconds = ((collectDuration + duration) / 1000).toFixed(1);
  return `${seconds.padStart(6)} s  ${relative(".", module.moduleId)}`;
}

/**
 * Prints the progress of a run, and ends it with one plain line: `N passed, N failed, N skipped`. If `CI` is set, the
 * slowest files come before that line.
 */
export default class CountReporter implements Reporter {
  #tagsFilter: readonly string[] = [];
  #files = { done: 0, failed: 0 };
  #progress: NodeJS.Timeout | undefined;

  onInit({ config }: Vitest): void {
    this.#tagsFilter = config.tagsFilter ?? [];
  }

  onTestRunStart(files: readonly unknown[]): void {
    this.#files = { done: 0, failed: 0 };
    this.#progress = setInterval(() => {
      const { done, failed } = this.#files;
      const failures = failed === 0 ? "" : `, ${failed} with failures`;
      process.stdout.write(`${done} of ${files.length} files done${failures}\n`);
    }, progressEveryMs).unref();
  }

  onTestModuleEnd(module: Pick<TestModule, "state">): void {
    this.#files.done++;
    if (module.state() === "failed") this.#files.failed++;
  }

  /** Vitest reports the tests that a tag leaves out as skipped, but another command runs them. */
  #isOfOtherTier({ tags }: TestCase): boolean {
    if (tags.includes("nightly") && !process.env["MOSAIK_COMPLETE"]) return true;
    return this.#tagsFilter.includes(tags.includes("slow") ? "!slow" : "slow");
  }

  onTestRunEnd(
    modules: readonly TestModule[],
    unhandledErrors: readonly SerializedError[] = [],
  ): void {
    clearInterval(this.#progress);
    const count = { passed: 0, failed: unhandledErrors.length, skipped: 0 };
    for (const module of modules) {
      const tests = [...module.children.allTests()];
      for (const test of tests) {
        if (this.#isOfOtherTier(test)) continue;
        const { state } = test.result();
        count[state === "pending" ? "skipped" : state]++;
      }
      // A file that cannot be loaded has no tests that could fail.
      if (tests.length === 0 && module.state() === "failed") count.failed++;
    }
    if (process.env["CI"]) {
      for (const line of slowest(modules.map(formatDuration))) process.stdout.write(`${line}\n`);
    }
    process.stdout.write(
      `\n${count.passed} passed, ${count.failed} failed, ${count.skipped} skipped\n`,
    );
  }
}
