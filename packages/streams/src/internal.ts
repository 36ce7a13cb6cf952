/**
 * What the other mosaik packages need from `@mosaik/streams`. These names can change in any release, so
 * applications must not import them.
 *
 * @module
 */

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
export { StreamIncompatible } from "./problems.ts";
export type { Recording, RecordingLog } from "./record.ts";
export {
  type PublishedTopic,
  type SubscribedTopic,
  TopicsSection,
  topicsMetrics,
} from "./topics/diagnostics.ts";
export { checkPattern, checkSubject } from "./topics/subjects.ts";
export { onSubscriberWarning, publishAndClose } from "./topics/tools.ts";
export type { TopicWarning } from "./topics/warnings.ts";
