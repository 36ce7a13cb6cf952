import { condition, digest, type PeerId, WatchSource } from "@mosaik/primitives";
import {
  backoffMs,
  closeOnAbort,
  detached,
  inBatches,
  invariant,
  sleep,
  waitAtMost,
} from "@mosaik/primitives/internal";
import type { Delivery, Recorder, StreamGap } from "@mosaik/streams";
import type { Recording } from "@mosaik/streams/internal";
import { defineProblem } from "@mosaik/transport";
import type { KeyspaceClient } from "../../client/client.ts";
import { encodeKey } from "../../engine/encoding/key-format.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { closeTimeoutMsDefault, workerBackoff } from "../jobs/config.ts";
import { queueLimits } from "../jobs/queue/operations/limits.ts";
import { type EventFormat, oneAppend } from "./event-format.ts";
import { bytesOfEvent } from "./operations/log-layout.ts";
import { type NewEvent, recordEvents } from "./operations/log-operations.ts";

const RecorderStalled = defineProblem<{ stream: string; log: string }>("recorder.stalled", {
  severity: "error",
  title: ({ log }) => `A recorder cannot append to ${log}`,
  remedy: "read the error in the log of the node",
  logLevel: "warn", // The recorder keeps trying.
});

/** A recorder stops reading while this many bytes wait for the next write, which slows its producers down. */
const waitingBytesMax = 256 * 1_024;

/** Successive items of one run of a producer. Without events, it marks the end of a gap. */
interface Series {
  readonly producer: PeerId;
  readonly source: string;
  readonly sequence: number;
  readonly events: NewEvent[];
}

/** Appends the items of a consumer to a log. It reads the next items while one round of writes is pending. */
export class StreamRecorder<Item> implements Recorder {
  readonly #client: KeyspaceClient;
  readonly #log: CollectionRef;
  readonly #format: EventFormat<unknown>;
  readonly #recording: Recording<Item>;
  /** What waits for the next round, for each producer in order. */
  #waiting = new Map<PeerId, Series[]>();
  /** The run of each producer and the number of its next item, because the consumer's position is costly to read. */
  readonly #expected = new Map<PeerId, { readonly source: string; next: number }>();
  readonly #waitingBytes = new WatchSource(0);
  readonly #givenUp = new AbortController();
  readonly #work: Disposable;
  readonly #aborting: Disposable;
  readonly #reading: Promise<void>;
  #writing: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #hasRefused = false;

  constructor(
    client: KeyspaceClient,
    log: CollectionRef,
    format: EventFormat<unknown>,
    recording: Recording<Item>,
  ) {
    this.#client = client;
    this.#log = log;
    this.#format = format;
    this.#recording = recording;
    const name = `record ${recording.consumer.definition.id} ${log.name}`;
    this.#work = client.context.lifecycle.addWork((withinMs) => this.#close(withinMs), name);
    this.#reading = this.#read();
    this.#aborting = closeOnAbort(recording.signal, this, client.context.log);
  }

  close(): Promise<void> {
    return this.#close(closeTimeoutMsDefault);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #close(withinMs: number): Promise<void> {
    this.#closing ??= this.#finish(withinMs);
    return this.#closing;
  }

  async #finish(withinMs: number): Promise<void> {
    const { clock, log, peer } = this.#client.context;
    const { consumer, ownPosition } = this.#recording;
    const { signal } = this.#givenUp;
    const own = ownPosition();
    const isBehind = (): boolean => {
      if (own === undefined || consumer.refusals.has(peer)) return false;
      const read = consumer.position.get(peer);
      return (read?.incarnation === own.incarnation ? read.sequence : 0) < own.sequence;
    };
    const drain = async (): Promise<void> => {
      // Items of this node that are still on their way would be lost with it.
      while (isBehind() && !signal.aborted) await sleep(clock, 5);
      await consumer.close();
      await this.#reading;
      await this.#writing;
    };
    if (!(await waitAtMost(clock, withinMs, drain())))
      log.warn("a recorder closes although it has not appended all items", this.#names);
    this.#givenUp.abort();
    this.#work[Symbol.dispose]();
    this.#aborting[Symbol.dispose]();
  }

  get #names(): { readonly stream: string; readonly log: string } {
    return { stream: this.#recording.consumer.definition.name, log: this.#log.name };
  }

  async #read(): Promise<void> {
    const hasRoom = condition(this.#waitingBytes, (bytes) => bytes < waitingBytesMax);
    for await (const delivery of this.#recording.consumer.deliveries()) {
      this.#take(delivery);
      this.#writing ??= this.#write();
      if (!hasRoom.met) await hasRoom;
    }
  }

  #take(delivery: Delivery<Item>): void {
    const { producer } = delivery;
    const { source, next } = this.#advance(delivery);
    if (delivery.kind === "gap" && delivery.count === undefined)
      this.#reportGap({ producer, count: undefined });
    const event = delivery.kind === "item" && this.#eventOf(delivery.item, `${source}:${next - 1}`);
    const all = this.#waiting.get(producer) ?? [];
    const last = all.at(-1);
    if (event && last?.source === source && last.sequence + last.events.length === next - 1)
      last.events.push(event);
    else
      all.push({
        producer,
        source,
        sequence: event ? next - 1 : next,
        events: event ? [event] : [],
      });
    this.#waiting.set(producer, all);
    this.#waitingBytes.set(
      this.#waitingBytes.value + (event ? bytesOfEvent(event) : source.length),
    );
  }

  /** Returns the run that a delivery belongs to, and the number of the item after it. */
  #advance(delivery: Delivery<Item>): { readonly source: string; readonly next: number } {
    const { producer } = delivery;
    const known = this.#expected.get(producer);
    // After a gap, the number alone does not tell a new run from the old one.
    if (delivery.kind === "item" && known?.next === delivery.sequence) {
      known.next++;
      return known;
    }
    const position = this.#recording.consumer.position.get(producer);
    invariant(
      position !== undefined,
      "a consumer knows the position of what it has just delivered",
    );
    const run = { source: `${producer}:${position.incarnation}`, next: position.sequence };
    if (delivery.kind === "item") this.#expected.set(producer, run);
    else this.#expected.delete(producer);
    return run;
  }

  /** An item that the log does not accept becomes a gap. */
  #eventOf(item: Item, id: string): NewEvent | undefined {
    try {
      const event = this.#format.newEvent(item, { id, key: this.#keyOf(item) });
      return { ...event, opensWindow: undefined };
    } catch (error) {
      const message = "an item cannot be recorded; such items are reported as gaps";
      if (!this.#hasRefused) this.#client.context.log.error(message, { ...this.#names, error });
      this.#hasRefused = true;
      return undefined;
    }
  }

  #keyOf(item: Item): string | undefined {
    const { definition } = this.#recording.consumer;
    if (definition.partitionBy === undefined) return undefined;
    const key = String(detached(() => definition.partitionBy?.(item)));
    return key.length > 0 && key.length <= queueLimits.keyLength ? key : digest("mosaik/key", key);
  }

  async #write(): Promise<void> {
    // The items of this turn of the event loop share the first write.
    await new Promise<void>((resolve) => void this.#client.context.clock.soon(resolve));
    while (this.#waiting.size > 0) {
      const round = [...this.#waiting.values()];
      this.#waiting = new Map();
      this.#expected.clear(); // so that it does not grow with every producer that there ever was
      this.#waitingBytes.set(0);
      await Promise.all(round.map((all) => this.#writeInOrder(all)));
    }
    this.#writing = undefined;
  }

  async #writeInOrder(all: readonly Series[]): Promise<void> {
    for (const series of all) {
      let { sequence } = series;
      for (const events of series.events.length > 0 ? inBatches(series.events, oneAppend) : [[]]) {
        const count = await this.#append({ ...series, sequence, events });
        if (count > 0) this.#reportGap({ producer: series.producer, count });
        sequence += events.length;
      }
    }
  }

  /** Repeats a write until it succeeds or the recorder gives up, and returns the number of items that are missing before it. */
  async #append({ source, sequence, events }: Series): Promise<number> {
    const { clock, diagnostics, random } = this.#client.context;
    const { signal } = this.#givenUp;
    const request = call(this.#log, recordEvents, { source: encodeKey(source), sequence, events });
    using problems = diagnostics.problems();
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        const { missed, isNewGap } = await this.#client.run(request, { signal, isInternal: true });
        return isNewGap || failures > 1 ? missed : 0; // a failed attempt may have found the gap
      } catch (error) {
        if (!signal.aborted) {
          const message = `a recorder cannot append to "${this.#log.name}", and keeps trying`;
          problems.set(RecorderStalled, this.#names, message, { error });
        }
        await sleep(clock, backoffMs(workerBackoff, failures, random), signal).catch(() => {});
      }
    }
    return 0;
  }

  #reportGap(gap: StreamGap): void {
    const { log } = this.#client.context;
    const { onGap } = this.#recording;
    if (onGap === undefined)
      return log.warn("items of a stream are missing in its recording", { ...this.#names, ...gap });
    detached(async () => onGap(gap)).catch((error: unknown) =>
      log.error("onGap of a recorder threw an error", { ...this.#names, error }),
    );
  }
}
