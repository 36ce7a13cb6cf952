import { isMosaikError, type PeerId } from "@mosaik/primitives";
import { backoffMs, Deadline, sleep } from "@mosaik/primitives/internal";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import { type DiagnosticsClient, NodeSection } from "@mosaik/transport";
import type { Plain } from "@mosaik/transport/internal";
import * as v from "valibot";
import { messageOf } from "../errors.ts";
import { followed, inspectorLimits } from "./config.ts";
import type { Access, NodeEvent } from "./wire.ts";

/** What an inspection has found out about its peer. */
export type InspectionNews =
  | { readonly kind: "access"; readonly peer: string; readonly access: Access }
  | {
      readonly kind: "section";
      readonly peer: string;
      readonly name: string;
      readonly value: Plain;
    }
  | Omit<NodeEvent, "at">;

type Inspect = (peer: PeerId, signal: AbortSignal) => Promise<DiagnosticsClient>;

/** The sequence number of a node's last event, and the start of the process that numbered it. */
interface EventCursor {
  lastEvent: number;
  startedAt: number;
}

interface Watched {
  readonly stop: AbortController;
  /** The client, once the inspection is open. */
  inspection: DiagnosticsClient | undefined;
  readonly cursor: EventCursor;
}

/** Keeps an inspection open for every peer, and opens only a few concurrently. */
export class Inspections {
  readonly #inspect: Inspect;
  readonly #found: (finding: InspectionNews) => void;
  readonly #watched = new Map<PeerId, Watched>();
  /** These outlast a pause, so that no event is recorded twice. */
  readonly #cursors = new Map<PeerId, EventCursor>();
  readonly #queue: (() => void)[] = [];
  #opening = 0;
  #open = 0;

  constructor(inspect: Inspect, found: (finding: InspectionNews) => void) {
    this.#inspect = inspect;
    this.#found = found;
  }

  /** The inspection of a peer, if it is open. */
  of(peer: PeerId): DiagnosticsClient | undefined {
    return this.#watched.get(peer)?.inspection;
  }

  /** Sets the current peers: starts inspecting new ones and stops for those that left. */
  follow(peers: Iterable<PeerId>): void {
    const present = new Set(peers);
    for (const peer of this.#watched.keys()) if (!present.has(peer)) this.#drop(peer);
    for (const peer of this.#cursors.keys()) if (!present.has(peer)) this.#cursors.delete(peer);
    for (const peer of present) {
      if (this.#watched.has(peer)) continue;
      const cursor = this.#cursors.get(peer) ?? { lastEvent: 0, startedAt: 0 };
      this.#cursors.set(peer, cursor);
      const stop = new AbortController();
      const watched: Watched = { stop, inspection: undefined, cursor };
      this.#watched.set(peer, watched);
      void this.#watch(peer, watched);
    }
  }

  /** Closes all inspections until the next call of {@link follow}, without recording that as a failure of the nodes. */
  pause(): void {
    for (const peer of this.#watched.keys()) this.#drop(peer);
  }

  #drop(peer: PeerId): void {
    const watched = this.#watched.get(peer);
    this.#watched.delete(peer);
    watched?.stop.abort();
    watched?.inspection?.close();
  }

  async #watch(peer: PeerId, watched: Watched): Promise<void> {
    const { signal } = watched.stop;
    for (let attempt = 0; !signal.aborted; attempt++) {
      try {
        const inspection = await this.#openInspection(peer, watched);
        attempt = 0;
        watched.inspection = inspection;
        const access: Access = {
          state: "open",
          sections: [...inspection.sections.keys()],
          ...(inspection.mayAct && { actions: [...inspection.actions.keys()] }),
        };
        this.#record(watched, { kind: "access", peer, access });
        await this.#followSections(inspection, watched).finally(() => {
          this.#open -= 1;
          watched.inspection = undefined;
          inspection.close();
        });
      } catch (error) {
        if (signal.aborted) return;
        this.#record(watched, {
          kind: "access",
          peer,
          access: { state: "failed", ...describeError(error) },
        });
      }
      const delayMs = backoffMs(inspectorLimits.backoff, attempt + 1, systemRandom);
      await sleep(systemClock, delayMs, signal).catch(() => {}); // an abort ends the loop
    }
  }

  /** Opens an inspection within the limits, and counts it as open. */
  async #openInspection(peer: PeerId, watched: Watched): Promise<DiagnosticsClient> {
    const { signal } = watched.stop;
    while (this.#opening >= inspectorLimits.openingMax) {
      await new Promise<void>((resolve) => this.#queue.push(resolve));
    }
    this.#opening += 1;
    try {
      if (this.#open + this.#opening > inspectorLimits.openMax) {
        throw new Error(`the inspector has reached its limit of ${inspectorLimits.openMax} nodes`);
      }
      using deadline = new Deadline(systemClock, inspectorLimits.openTimeoutMs, { signal });
      const inspection = await this.#inspect(peer, deadline.signal);
      this.#open += 1;
      return inspection;
    } finally {
      this.#opening -= 1;
      this.#queue.shift()?.();
    }
  }

  /** Follows sections and events until the inspection ends. */
  async #followSections(inspection: DiagnosticsClient, watched: Watched): Promise<void> {
    const { signal } = watched.stop;
    const sections = followed.filter(({ section }) => inspection.sections.has(section.name));
    const pace = Math.max(1, this.#watched.size / inspectorLimits.inspectionsAtFullRate);
    await Promise.all([
      this.#followEvents(inspection, watched),
      ...sections.map(async ({ section, query, everyMs }) => {
        const options = { query, signal, everyMs: Math.round(everyMs * pace) };
        // The page validates the values. Unparsed, they share their unchanged parts, which makes comparing them cheap.
        const unparsed = { ...section, value: v.custom<Plain>(() => true) };
        const { peer } = inspection;
        for await (const value of inspection.follow(unparsed, options)) {
          this.#record(watched, { kind: "section", peer, name: section.name, value });
        }
      }),
    ]);
  }

  /**
   * Records the state of a peer, unless it has left the catalog meanwhile, for example while it waited for its turn
   * to be inspected. A finding after its departure would add it to the page again, and nothing would remove it.
   */
  #record({ stop }: Watched, finding: InspectionNews): void {
    if (!stop.signal.aborted) this.#found(finding);
  }

  async #followEvents(inspection: DiagnosticsClient, watched: Watched): Promise<void> {
    const { peer } = inspection;
    const { signal } = watched.stop;
    const { startedAt } = await inspection.read(NodeSection, { signal });
    if (startedAt !== watched.cursor.startedAt) watched.cursor.lastEvent = 0; // a new process counts anew
    watched.cursor.startedAt = startedAt;
    for await (const event of inspection.events({ after: watched.cursor.lastEvent, signal })) {
      if (event.kind === "missed") continue; // the gap is visible in the sequence numbers
      const { sequence, at: happenedAt, name, facts } = event;
      watched.cursor.lastEvent = sequence;
      this.#found({ kind: "event", peer, sequence, happenedAt, name, facts });
    }
  }
}

function describeError(error: unknown): { readonly code: string; readonly why: string } {
  if (isMosaikError(error)) return { code: error.code, why: error.message };
  if (error instanceof DOMException && error.name === "TimeoutError") {
    return { code: "TIMEOUT", why: "the node did not answer in time" };
  }
  return { code: "INTERNAL", why: messageOf(error) };
}
