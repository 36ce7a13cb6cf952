/** The limits of what a data node reports about itself. */
export const reportLimits = {
  /** The most queues with a problem that a data node names. */
  troubledQueues: 16,
  /** The most queues that are examined in one turn of the event loop, for the metrics or the health check. */
  surveyedQueues: 128,
  /** The most queues, event logs and consumer groups that have gauges. */
  measuredQueues: 1_000,
  /** The longest name or message, in characters. */
  textLength: 2_048,
} as const;
