/** An error that a workload's state machine throws on purpose. Any other throw of a machine is a violation. */
export class DeliberateError extends Error {}
