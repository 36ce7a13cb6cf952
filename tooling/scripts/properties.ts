import fc from "fast-check";
import { inject } from "vitest";

// By default, a property gets a fiftieth of the cases that a decoder gets, and at least 100. If a
// property fails, fast-check prints the seed and the case, which reproduce the failure on any
// machine.
const numRuns = Math.max(100, inject("fuzzCases") / 50);
fc.configureGlobal({ seed: inject("fuzzSeed"), numRuns });
