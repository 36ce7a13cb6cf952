import type { BackoffPolicy } from "mosaik/internal/adapters";

/** How long a request waits for the other servers, in milliseconds. Socket.IO's own adapters wait as long. */
export const requestTimeoutMsDefault = 5_000;

/**
 * How long a client's packets are held back while the other servers learn of its new room, in milliseconds. That takes
 * one round trip. The limit matters only if a server hangs, which must not make all clients of the others wait.
 */
export const joinHoldMsMax = 250;

/**
 * A message is published once for each of its rooms, up to this number. With more rooms, one copy for every server is
 * cheaper than the duplicates.
 */
export const routedRoomsMax = 8;

/**
 * While this many bytes of such duplicates wait to be sent, a message for several rooms is published once for every
 * server. A burst would otherwise take up to eight times its size.
 */
export const duplicateBytesMax = 2 ** 20;

/** The most Socket.IO servers on one node and topic. Each has a slot, and finding servers costs a lookup for each slot. */
export const serversPerNodeMax = 8;

/** The most bytes of messages that queue behind one that waits for a subscription. */
export const delayedBytesMax = 4 * 2 ** 20;

/** When `fetchSockets()` asks a silent server again. A healthy server has answered long before, and a slow one is spared. */
export const askAgainBackoff: BackoffPolicy = { firstMs: 1_000, longestMs: 8_000 };

/** How long the joins on a new server wait for a server that does not take note of it, in milliseconds. */
export const introductionMsMax = 2_000;

/** A larger answer to `fetchSockets()` is sent in parts of this many bytes, because a message can have only 4 MiB. */
export const answerPartBytes = 256 * 2 ** 10;

/** For connection state recovery, the most bytes of recent messages that the event log keeps, and each server in its memory. */
export const keptBytesMax = 64 * 2 ** 20;

/** The most bytes of a server's messages that wait for the data nodes, in a burst or an outage. Further messages are dropped. */
export const unreadBytesMax = 256 * 2 ** 20;

/** When a server tries again to append to the event log, or to follow it. */
export const logRetryBackoff: BackoffPolicy = { firstMs: 100, longestMs: 5_000 };

/** The most recent events of a socket whose ids its session holds. A client that has lost more in transit does not recover. */
export const sentEventsMax = 1_000;

/** How long a client that has come back waits for its former server to store its session, in milliseconds. That server may be dead. */
export const releaseMsMax = 2_000;
