/**
 * Building blocks for services that store or forward the items of a stream, such as the history in
 * `@mosaik/store/history`. They cover encoded items, rights, and reading from a custom inbox.
 * Applications do not need this entry point.
 *
 * @module
 */
export { itemBytesMax, keeperMemoryMs, namedKeepersMax, versionsMax } from "./config.ts";
export { emptyInbox } from "./consumer/empty-inbox.ts";
export { InboxReader, type ReadableInbox } from "./consumer/inbox.ts";
export type { RawListener } from "./consumer/incoming-stream.ts";
export type { RawConsumeOptions, RawConsumer } from "./consumer/raw-consumer.ts";
export type { RawSource } from "./consumer/raw-source.ts";
export {
  decodeItem,
  encodeItem,
  isDefinition,
  type Translation,
  translateFrames,
  translationOf,
  versionsRead,
} from "./define-stream.ts";
export { KnownKeepers, type NamedKeeper } from "./known-keepers.ts";
export { agreedVersion } from "./producer/acceptor.ts";
export type {
  GroupFeed,
  KeptGroup,
  KeptGroups,
  KeptGroupsOptions,
} from "./producer/kept-groups.ts";
export type { GroupItemOrigin } from "./producer/work-queue.ts";
export {
  type Holds,
  isRestricted,
  judge,
  type PeerRight,
  StreamRights,
  TrustedServers,
} from "./rights.ts";
export { SharedPlaces } from "./shared-places.ts";
export { NamedKeepers } from "./wire.ts";
