import type { Reporter, SerializedError, TestCase, TestModule, Vitest } from "vitest/node";

/** Ends a run with one plain line: `N passed, N failed, N skipped`. */
export default class CountReporter implements Reporter {
  #tagsFilter: readonly string[] = [];

  onInit({ config }: Vitest): void {
    this.#tagsFilter = config.tagsFilter ?? [];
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
    process.stdout.write(
      `\n${count.passed} passed, ${count.failed} failed, ${count.skipped} skipped\n`,
    );
  }
}
