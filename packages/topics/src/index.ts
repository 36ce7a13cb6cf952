export type { TopicsOptions, TopicsTuning } from "./config.ts";
export { defineTopic, type TopicDefinition, type TopicOptions } from "./define-topic.ts";
export {
  type PublishedTopic,
  type SubscribedTopic,
  TopicsSection,
  topicsMetrics,
} from "./diagnostics.ts";
export type { TopicPolicy } from "./rights.ts";
export type { Loss, LossReason } from "./subscriber/incoming.ts";
export type {
  SubscribeOptions,
  TopicMessage,
  TopicSubscription,
} from "./subscriber/subscription.ts";
export { type Topics, topics } from "./topics.ts";
