// What `vitest.shared.ts` provides to tests. The `tsconfig.json` of each package includes this file.
import "vitest";

declare module "vitest" {
  interface ProvidedContext {
    /** How many hostile inputs are tried on each decoder. */
    fuzzCases: number;
    /** How many variants of one situation a slow test tries: its first two, or all of them. */
    casesMax: number;
    /** How many interchangeable seeds a test tries: its first, or all of them. */
    seedsMax: number;
    /** The seed for the cases of property tests, the same in each run. */
    fuzzSeed: number;
  }
}
