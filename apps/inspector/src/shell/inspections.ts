import { backoffMs, Deadline, isMosaikError, type PeerId, sleep } from "@mosaik/primitives";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import { difference, NodeSection, type Plain } from "@mosaik/transport/advanced";
import { followed, inspectorLimits } from "./config.ts";
import type { FactQueue, NewFact } from "./fact-queue.ts";
import type { Inspection, ServerLink } from "./server-link.ts";

/** The sequence number of a node's last event, and the start of the process that numbered it. */
interface EventCursor {
  lastEvent: number;
  startedAt: number;
}

interface Watched {
  readonly stop: AbortController;
  /** The client, once the inspection is open. */
  inspection: Inspection | undefined;
  readonly cursor: EventCursor;
  /** The last values of its sections. */
  readonly values: Map<string, Plain>;
}

/** Keeps an inspection open for every peer, and opens only a few concurrently. */
export class Inspections {
  readonly #server: Pick<ServerLink, "inspect">;
  readonly #facts: Pick<FactQueue, "push">;
  readonly #watched = new Map<PeerId, Watched>();
  /** These outlast a pause, so that no event is recorded twice. */
  readonly #cursors = new Map<PeerId, EventCursor>();
  readonly #queue: (() => void)[] = [];
  #opening = 0;
  #open = 0;

  constructor(server: Pick<ServerLink, "inspect">, facts: Pick<FactQueue, "push">) {
    this.#server = server;
    this.#facts = facts;
  }

  /** The inspection of a peer, if it is open. */
  of(peer: string): Inspection | undefined {
    return this.#watched.get(peer as PeerId)?.inspection; // unknown texts are not in the map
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
      const watched: Watched = { stop, inspection: undefined, cursor, values: new Map() };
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
        this.#open += 1;
        const { sections } = inspection;
        const access = { state: "open", sections: [...sections] } as const;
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

  /** Opens an inspection within the limit of concurrent ones. */
  async #openInspection(peer: PeerId, watched: Watched): Promise<Inspection> {
    const { signal } = watched.stop;
    if (this.#open >= inspectorLimits.openMax) {
      throw new Error(`the inspector has reached its limit of ${inspectorLimits.openMax} nodes`);
    }
    while (this.#opening >= inspectorLimits.openingMax) {
      await new Promise<void>((resolve) => this.#queue.push(resolve));
    }
    this.#opening += 1;
    try {
      this.#record(watched, { kind: "access", peer, access: { state: "opening" } });
      using deadline = new Deadline(systemClock, inspectorLimits.openTimeoutMs, { signal });
      return await this.#server.inspect(peer, { signal: deadline.signal });
    } finally {
      this.#opening -= 1;
      this.#queue.shift()?.();
    }
  }

  /** Follows sections and events until the inspection ends. */
  async #followSections(inspection: Inspection, watched: Watched): Promise<void> {
    const { signal } = watched.stop;
    const sections = followed.filter(({ section }) => inspection.sections.has(section.name));
    const pace = Math.max(1, this.#watched.size / inspectorLimits.inspectionsAtFullRate);
    await Promise.all([
      this.#followEvents(inspection, watched),
      ...sections.map(async ({ section, query, everyMs }) => {
        const options = { query, signal, everyMs: Math.round(everyMs * pace) };
        for await (const value of inspection.follow(section, options)) {
          this.#pushSection(inspection.peer, section.name, value as Plain, watched); // sections have plain values
        }
      }),
    ]);
  }

  #pushSection(peer: PeerId, name: string, value: Plain, watched: Watched): void {
    const { values } = watched;
    const known = values.has(name);
    const delta = known ? difference(values.get(name), value) : { to: value };
    values.set(name, value);
    if (delta !== undefined) this.#record(watched, { kind: "section", peer, name, delta });
  }

  /**
   * Records the state of a peer, unless it has left the catalog meanwhile, for example while it waited for its turn
   * to be inspected. A fact after its departure would add it to the snapshot again, and nothing would remove it.
   */
  #record({ stop }: Watched, fact: NewFact): void {
    if (!stop.signal.aborted) this.#facts.push(fact);
  }

  async #followEvents(inspection: Inspection, watched: Watched): Promise<void> {
    const { peer } = inspection;
    const { signal } = watched.stop;
    const { startedAt } = await inspection.read(NodeSection, { signal });
    if (startedAt !== watched.cursor.startedAt) watched.cursor.lastEvent = 0; // a new process counts anew
    watched.cursor.startedAt = startedAt;
    for await (const event of inspection.events({ after: watched.cursor.lastEvent, signal })) {
      if (event.kind === "missed") continue; // the gap is visible in the sequence numbers
      const { sequence, at: happenedAt, name, facts } = event;
      watched.cursor.lastEvent = sequence;
      const at = Math.min(Date.now(), happenedAt);
      this.#facts.push({ kind: "event", peer, sequence, happenedAt, name, facts }, at);
    }
  }
}

function describeError(error: unknown): { readonly code: string; readonly why: string } {
  if (isMosaikError(error)) return { code: error.code, why: error.message };
  if (error instanceof DOMException && error.name === "TimeoutError") {
    return { code: "TIMEOUT", why: "the node did not answer in time" };
  }
  return { code: "INTERNAL", why: error instanceof Error ? error.message : String(error) };
}
