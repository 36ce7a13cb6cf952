import { BaseSequencer, type TestSpecification } from "vitest/node";

/** The test files that run for a minute or more, although most of them are short texts. */
const longRunning = /demo-cluster|doctest|examples|planted-bugs|soak|reach|\/site\/|\/sim\//;

/**
 * Starts the long tests first, so that no processor idles while the last of them ends. In a new clone, Vitest knows no
 * durations, and starts the largest files first.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => (longRunning.test(moduleId) ? 0 : 1);
    // A worker is only used again within one project, so the files of a project stay together.
    const projects = Map.groupBy(await super.sort(files), ({ project }) => project);
    return [...projects.values()].flatMap((own) => own.toSorted((a, b) => rank(a) - rank(b)));
  }
}
