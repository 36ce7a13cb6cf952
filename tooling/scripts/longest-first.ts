import { BaseSequencer, type TestSpecification } from "vitest/node";

/**
 * The test files that run for long, although they are short texts. The tests with many processes, such as the demo's,
 * are not listed, because they would starve each other if they all started together.
 */
const longRunning =
  /tooling\/(doctest|site|simulator)\/|cli\/test\/story\/|\/(reach|loading|project|power|frozen|failing-process|security-guide)\./;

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
