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
