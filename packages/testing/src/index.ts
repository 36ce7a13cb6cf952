/**
 * Building blocks for deterministic simulation tests: virtual time and seeded randomness
 * ({@link World}), a linearizability checker ({@link checkLinearizable}), and scenarios written as
 * text ({@link runScenario}).
 *
 * To test an application, use `mosaik/testing` instead, which is built on this package.
 *
 * @module
 */
export {
  type ClientOperation,
  checkLinearizable,
  type Linearizability,
  type RegisterInput,
  registerModel,
  type SequentialModel,
} from "./linearizability.ts";
export { type Command, type RunCommand, runScenario } from "./scenario.ts";
export type { Trace, TraceRecord } from "./trace.ts";
export type { VirtualClock, VirtualClockOptions } from "./world.ts";
export {
  type WaitForOptions,
  type WithinOptions,
  World,
  type WorldOptions,
  waitFor,
} from "./world.ts";
