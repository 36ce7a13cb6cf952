import { DisappearedSection } from "@mosaik/discovery/internal";
import { isMosaikError, type Logger, type PeerId } from "@mosaik/primitives";
import { backoffMs, validate } from "@mosaik/primitives/internal";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import type { DiagnosticsClient } from "@mosaik/transport";
import type { Plain } from "@mosaik/transport/internal";
import { adoptDismissals, isInspectable, PeerWatcher } from "mosaik/internal";
import * as v from "valibot";
import { messageOf } from "../errors.ts";
import { followed, inspectorLimits } from "./config.ts";
import { followCatalog } from "./follow-catalog.ts";
import type { InspectorNode } from "./procedure.ts";
import type { Access, CatalogNews, NodeEvent, ShownEntry } from "./wire.ts";

/** The newest state of a peer. Each part is replaced as a whole, so a feed can tell by identity what has changed. */
export interface PeerState {
  entry: ShownEntry;
  access: Access | undefined;
  /** `at` is the time at which the value arrived, in milliseconds since 1970. */
  readonly sections: Map<string, { readonly at: number; readonly value: Plain }>;
}

/**
 * Follows the catalog and the diagnostics of all nodes until it is closed, and holds their newest
 * state. All open pages share it, so the nodes do the same work for any number of pages.
 */
export class FollowedNetwork {
  readonly peers = new Map<string, PeerState>();
  /** The reasons why peers have left. */
  readonly departed = new Map<string, string>();
  reach: "connected" | "no-nodes" = "no-nodes";
  /** The number of events that have ever arrived. */
  eventCount = 0;
  readonly #node: InspectorNode;
  readonly #watcher: PeerWatcher;
  readonly #closed = new AbortController();
  readonly #startedAt = systemClock.monotonic();
  /** `index` counts the events in the order of their arrival. */
  #events: { readonly index: number; readonly event: NodeEvent }[] = [];

  constructor(node: InspectorNode, readKey: string | undefined, log: Logger) {
    this.#node = node;
    const { openMax, openingMax, openTimeoutMs, backoff } = inspectorLimits;
    const why = `the inspector has reached its limit of ${openMax} nodes`;
    this.#watcher = new PeerWatcher(node, {
      readKey,
      nodesAtOnce: openMax,
      openingMax,
      openTimeoutMs,
      pauseMs: (failures) => backoffMs(backoff, Math.max(1, failures), systemRandom),
      read: (client, signal) => this.#followSections(client, signal),
      queued: (peer) => this.#setAccess(peer, { state: "failed", code: "INTERNAL", why }),
      failed: (peer, error) => this.#setAccess(peer, { state: "failed", ...describeError(error) }),
      event: (peer, { kind, sequence, at: date, name, facts }, startedAt) => {
        const at = Math.min(systemClock.now(), date.getTime());
        this.#keep({ at, kind, peer, sequence, startedAt, name, facts });
      },
    });
    const { signal } = this.#closed;
    followCatalog(node, (news) => this.#hear(news), signal).catch((error: unknown) => {
      if (!signal.aborted && !node.closing.aborted) log.error("cannot follow the nodes", { error });
    });
  }

  /**
   * False until the first reports have arrived. A page that continues from another instance would
   * otherwise hold the age of its data against the nodes.
   */
  get isWarm(): boolean {
    if (systemClock.monotonic() - this.#startedAt >= inspectorLimits.warmUpMs) return true;
    return this.#inspectable().every(
      ([, { access, sections }]) => access?.state === "failed" || sections.size > 0,
    );
  }

  /** The connection to the diagnostics of a peer, if it is open. */
  inspectionOf(peer: PeerId): DiagnosticsClient | undefined {
    return this.#watcher.clientOf(peer);
  }

  /** The events that have arrived since `eventCount` had this value, in that order, as far as they are kept. */
  eventsSince(count: number): NodeEvent[] {
    if (count === this.eventCount) return [];
    return this.#events.filter(({ index }) => index >= count).map(({ event }) => event);
  }

  close(): void {
    this.#closed.abort();
    this.#watcher.pause();
  }

  #hear(news: CatalogNews): void {
    if (this.#closed.signal.aborted) return;
    switch (news.kind) {
      case "reach":
        if (news.reach === this.reach) return;
        this.reach = news.reach;
        break;
      case "entry": {
        const known = this.peers.get(news.peer) ?? { access: undefined, sections: new Map() };
        this.peers.set(news.peer, { ...known, entry: news.entry });
        this.departed.delete(news.peer);
        break;
      }
      case "left": {
        this.peers.delete(news.peer);
        this.departed.set(news.peer, news.reason);
        const [oldest = ""] = this.departed.keys();
        if (this.departed.size > inspectorLimits.departedMax) this.departed.delete(oldest);
        break;
      }
    }
    // Without a way to the network every inspection would fail, and that would be held against the nodes.
    if (this.reach !== "connected") this.#watcher.pause();
    else this.#watcher.follow(new Set(this.#inspectable().map(([peer]) => peer as PeerId))); // They come from the catalog.
  }

  #inspectable(): [string, PeerState][] {
    return [...this.peers].filter(
      ([peer, { entry }]) => peer === this.#node.peer || isInspectable(entry),
    );
  }

  #setAccess(peer: PeerId, access: Access): void {
    const state = this.peers.get(peer);
    if (state !== undefined) state.access = access;
  }

  /** Follows the sections of a peer until its connection ends. */
  async #followSections(client: DiagnosticsClient, signal: AbortSignal): Promise<void> {
    this.#showOpen(client);
    const sections = followed.filter(({ section }) => client.sections.has(section.name));
    const pace = Math.max(1, this.#inspectable().length / inspectorLimits.inspectionsAtFullRate);
    await Promise.all(
      sections.map(async ({ section, query, everyMs }) => {
        const options = { query, signal, everyMs: Math.round(everyMs * pace) };
        // The page validates the values. Unparsed, they share their unchanged parts, which makes comparing them cheap.
        const unparsed = { ...section, value: v.custom<Plain>(() => true) };
        try {
          for await (const value of client.follow(unparsed, options)) {
            this.peers
              .get(client.peer)
              ?.sections.set(section.name, { at: systemClock.now(), value });
            if (section.name === DisappearedSection.name) this.#adoptDismissals(client.peer);
          }
        } catch (error) {
          if (client.sections.has(section.name) || client.closed) throw error;
          this.#showOpen(client);
        }
      }),
    );
    signal.throwIfAborted();
  }

  /** Copies dismissals to the server's own node, after a peer has reported who has disappeared. */
  #adoptDismissals(reporter: PeerId): void {
    const { peer: me } = this.#node;
    const client = this.#watcher.clientOf(me);
    if (client === undefined) return;
    const witness = (peer: string) => {
      const { value } = this.peers.get(peer)?.sections.get(DisappearedSection.name) ?? {};
      const checked = validate(DisappearedSection.value, value);
      return { disappeared: checked.ok ? checked.value : undefined };
    };
    const others = reporter === me ? [...this.peers.keys()] : [reporter];
    // If the connection has failed, the first report on the next one leads here again.
    adoptDismissals(client, witness(me), others.map(witness), this.#closed.signal).catch(() => {});
  }

  /** Records what a peer offers now. One that is shutting down, or is no longer trusted, has fewer sections than before. */
  #showOpen(client: DiagnosticsClient): void {
    this.#setAccess(client.peer, {
      state: "open",
      sections: [...client.sections.keys()],
      ...(client.mayAct && { actions: [...client.actions.keys()] }),
      ...(client["~restricted"] && { restricted: client["~restricted"] }),
    });
    const held = this.peers.get(client.peer)?.sections;
    for (const name of held?.keys() ?? []) if (!client.sections.has(name)) held?.delete(name);
  }

  #keep(event: NodeEvent): void {
    const { eventsMax, eventAgeMaxMs, eventFactsMax } = inspectorLimits;
    if (event.at < systemClock.now() - eventAgeMaxMs) return;
    const facts = JSON.stringify(event.facts).length > eventFactsMax ? {} : event.facts;
    this.#events.push({ index: this.eventCount++, event: { ...event, facts } });
    if (this.#events.length < eventsMax) return;
    // The past of a newly inspected node arrives after newer events of other nodes, so the order of arrival will not do.
    this.#events = this.#events
      .sort((a, b) => a.event.at - b.event.at)
      .slice(eventsMax / 10)
      .sort((a, b) => a.index - b.index);
  }
}

function describeError(error: unknown): { readonly code: string; readonly why: string } {
  if (isMosaikError(error)) return { code: error.code, why: error.message };
  if (error instanceof DOMException && error.name === "TimeoutError") {
    return { code: "TIMEOUT", why: "the node did not answer in time" };
  }
  return { code: "INTERNAL", why: messageOf(error) };
}
