/**
 * What the command line needs from `@mosaik/adapters`. Applications must not import these names.
 *
 * @module
 */

import type { ProblemDefinition } from "mosaik/advanced";
import * as problems from "./postgres/problems.ts";

/** The problems that this package reports, for `mosaik explain`. */
export function adapterProblemKinds(): ProblemDefinition[] {
  return Object.values(problems);
}
