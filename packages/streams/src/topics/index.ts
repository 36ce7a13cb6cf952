/**
 * Pub/sub and presence, without a broker or a data node.
 *
 * Describe a topic with {@link defineTopic}, and publish and subscribe through `node.topics`
 * ({@link Topics}). To track who is online, use {@link definePresence} and `node.presence`
 * ({@link Presence}). Neither service stores anything.
 *
 * @module
 */

export {
  definePresence,
  type PresenceDefinition,
  type PresenceOptions,
} from "../presence/define-presence.ts";
export type {
  Presence,
  PresenceEntry,
  PresenceEvent,
  PresenceReadOptions,
  PresenceWatch,
  TrackedEntry,
} from "../presence/presence.ts";
export { presence } from "../presence/service.ts";
export type { TopicsOptions, TopicsTuning } from "./config.ts";
export { defineTopic, type TopicDefinition, type TopicOptions } from "./define-topic.ts";
export type { TopicPolicy } from "./rights.ts";
export { parseTrustedPattern, pattern, type SubjectPattern, subject } from "./subject-tags.ts";
export type { TopicGap, TopicGapReason } from "./subscriber/incoming.ts";
export type {
  TopicMessage,
  TopicSubscribeOptions,
  TopicSubscription,
} from "./subscriber/subscription.ts";
export { type Topics, topics } from "./topics.ts";
