/**
 * What the other mosaik packages need from `@mosaik/streams`. Applications must not import these names. A
 * release that is not breaking must keep them working for the older packages that depend on this one.
 *
 * @module
 */

import type { ProblemDefinition } from "@mosaik/transport";
import { SchemaMismatch } from "./losses/schema-mismatch.ts";
import * as problems from "./problems.ts";

export type { RunDelivery } from "./consumer/inbox.ts";
export type { ProducerStanding, ProducerSurvey } from "./consumer/producer-survey.ts";
export type { Recording, RecordingLog } from "./consumer/record.ts";
export type { StreamIdentity } from "./define-stream.ts";
export {
  type ConsumedStream,
  type ProducedStream,
  PublishAction,
  type SampledItem,
  StreamSampleSection,
  StreamsSection,
  streamsMetrics,
} from "./diagnostics.ts";
export { ConsumerLosing, GroupLosing, ItemsMissed, StreamIncompatible } from "./problems.ts";
export {
  type PublishedTopic,
  type SubscribedTopic,
  TopicsSection,
  topicsMetrics,
} from "./topics/diagnostics.ts";
export { checkSubject } from "./topics/subjects.ts";
export { onSubscriberWarning, publishAndClose } from "./topics/tools.ts";
export type { TopicWarning } from "./topics/warnings.ts";

/** The problems that this package reports, for `mosaik explain`. */
export function streamProblemKinds(): ProblemDefinition[] {
  return [...Object.values(problems), SchemaMismatch];
}
