import { encodeUtf8, isId, sleep, superjsonText } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { difference, type Plain } from "@mosaik/transport/internal";
import * as v from "valibot";
import { inspectorLimits } from "./config.ts";
import type { FollowedNetwork, PeerState } from "./followed-network.ts";
import type { Access, FeedMessage, FeedRequest, NodeEvent, ShownEntry } from "./wire.ts";

/**
 * The schema of the request for a feed. A body of countless tiny items must not block the event
 * loop, so a peer needs a whole id, and the first bad item ends the validation.
 */
export const FeedRequestSchema: v.GenericSchema<FeedRequest> = v.config(
  v.object({
    peers: v.array(v.pipe(v.string(), v.check(isId, "expected a peer id"))),
    lastEvents: v.array(
      v.object({ peer: v.string(), startedAt: v.number(), sequence: v.number() }),
    ),
  }),
  { abortEarly: true },
);

/** The headers that make proxies and compression middleware pass each update on at once. */
export const feedHeaders = {
  "content-type": "text/event-stream",
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
  // The page would send its next request over the same connection, and `server.close()` would wait for ever.
  connection: "close",
};

/** What a feed is made from. */
export interface FeedInit {
  readonly state: FollowedNetwork;
  readonly request: FeedRequest;
  readonly node: { readonly network: string; readonly peer: string };
  /** False if the user may only read. */
  readonly mayChange: boolean;
  /** Resolves with the reason why the page may not change stored data, if there is one. It never rejects. */
  readonly whyReadOnly: Promise<string | undefined>;
}

/** What a page has been told about a peer. */
interface Told {
  entry?: ShownEntry;
  access?: Access | undefined;
  readonly sections: Map<string, Plain>;
}

/**
 * Returns the server-sent events for one page, until `signal` aborts. Each update is the difference
 * between the newest state and what the page has been told. It is computed only when the update
 * before it has been taken, so a slow page skips states and nothing piles up.
 *
 * @param onCancel - Called if the page hangs up.
 */
export function createFeed(
  init: FeedInit,
  signal: AbortSignal,
  onCancel: () => void,
): ReadableStream<Uint8Array> {
  const updates = new Updates(init);
  return new ReadableStream(
    {
      async pull(controller) {
        if (signal.aborted) return controller.close();
        // A comment is a sign of life while there is nothing to say yet.
        controller.enqueue(encodeUtf8(init.state.isWarm ? updates.next() : ":\n\n"));
        await sleep(systemClock, inspectorLimits.updateMs, signal).catch(() => {}); // After an abort, the next pull ends the stream.
      },
      cancel: onCancel,
    },
    { highWaterMark: 0 },
  );
}

type LastEvents = ReadonlyMap<string, FeedRequest["lastEvents"][number]>;

/**
 * Leaves out each peer's events up to the last that the page has. It goes by their order of arrival, because a node
 * that restarts counts anew, and its clock may have been set back.
 */
export function unseenEvents(events: readonly NodeEvent[], lastEvents: LastEvents): NodeEvent[] {
  const seenUpTo = new Map<string, number>();
  for (const [index, { peer, startedAt, sequence }] of events.entries()) {
    const last = lastEvents.get(peer);
    if (startedAt === last?.startedAt && sequence <= last.sequence) seenUpTo.set(peer, index);
  }
  return events.filter(({ peer }, index) => index > (seenUpTo.get(peer) ?? -1));
}

class Updates {
  readonly #init: FeedInit;
  readonly #told = new Map<string, Told>();
  readonly #lastEvents: LastEvents;
  #eventCount = 0;
  #hasBegun = false;
  #text = "";

  constructor(init: FeedInit) {
    this.#init = init;
    for (const peer of init.request.peers) this.#told.set(peer, { sections: new Map() });
    this.#lastEvents = new Map(init.request.lastEvents.map((last) => [last.peer, last]));
    void init.whyReadOnly.then((whyReadOnly) =>
      this.#add({ at: systemClock.now(), kind: "rights", mayChange: init.mayChange, whyReadOnly }),
    );
  }

  /** Returns everything that the page has not been told yet. */
  next(): string {
    const { state, node } = this.#init;
    const at = systemClock.now();
    if (!this.#hasBegun) this.#add({ at, kind: "began", network: node.network, me: node.peer });
    this.#hasBegun = true;
    for (const [peer, now] of state.peers) this.#addPeer(peer, now, at);
    for (const peer of this.#told.keys()) {
      if (state.peers.has(peer)) continue;
      const reason = state.departed.get(peer);
      // While the server reaches no node, it cannot tell whether a peer that only the page knows has left.
      if (reason === undefined && state.reach !== "connected") continue;
      this.#told.delete(peer);
      this.#add({ at, kind: "left", peer, reason: reason ?? "unnoticed" });
    }
    const events = state.eventsSince(this.#eventCount);
    for (const event of unseenEvents(events, this.#lastEvents)) this.#add(event);
    this.#eventCount = state.eventCount;
    this.#add({ at, kind: "reach", reach: state.reach });
    const text = this.#text;
    this.#text = "";
    return text;
  }

  #addPeer(peer: string, { entry, access, sections }: PeerState, at: number): void {
    const told: Told = this.#told.get(peer) ?? { sections: new Map() };
    this.#told.set(peer, told);
    if (entry !== told.entry) this.#add({ at, kind: "entry", peer, entry });
    told.entry = entry;
    if (access !== told.access && access !== undefined) {
      this.#add({ at, kind: "access", peer, access: this.#shown(access) });
    }
    told.access = access;
    for (const name of told.sections.keys()) if (!sections.has(name)) told.sections.delete(name);
    for (const [name, { at, value }] of sections) {
      const delta = difference(told.sections.get(name), value);
      if (delta === undefined || this.#add({ at, kind: "section", peer, name, delta }))
        told.sections.set(name, value);
    }
  }

  /** A user who may only read is offered no actions. */
  #shown(access: Access): Access {
    if (access.state !== "open" || this.#init.mayChange) return access;
    const { actions: _, ...rest } = access;
    return rest;
  }

  /** Returns false if the message cannot be encoded. */
  #add(message: FeedMessage): boolean {
    try {
      this.#text += `data: ${superjsonText(message)}\n\n`;
      return true;
    } catch {
      return false; // A peer has sent a value that is nested too deeply, say. That must not hide the other peers.
    }
  }
}
