import { type PeerId, rawCodec } from "@mosaik/primitives";
import { defineStream } from "@mosaik/streams";
import type { HistoryConsumer, HistoryDelivery } from "../../index.ts";

/** The stream of these tests. Its items contain their sequences. */
export const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });

/** An item that contains a number. */
export function numbered(number: number, bytes = 100): Uint8Array {
  const item = new Uint8Array(bytes);
  new DataView(item.buffer).setUint32(0, number);
  return item;
}

/** The number in an item. */
function numberOf(item: Uint8Array): number {
  return new DataView(item.buffer, item.byteOffset).getUint32(0);
}

type GapDelivery = Extract<HistoryDelivery<Uint8Array>, { kind: "gap" }>;

/**
 * Reads all deliveries and checks them: in each run of a producer, every item has the sequence that follows
 * from the items and gaps before it, and contains this number; each run arrives once.
 */
export class Account {
  /** Deliveries that broke a rule. */
  readonly faults: string[] = [];
  /** Descriptions of the deliveries. Consecutive items share one. */
  readonly events: string[] = [];
  readonly #places = new Map<PeerId, { incarnation: string; next: number | undefined }>();
  /** The sequence at which each run of a producer ended. */
  readonly #ends = new Map<string, number>();
  items = 0;
  missed = 0;
  #run: { producer: PeerId; from: number; to: number } | undefined;
  #isPaused = false;
  #resume: (() => void) | undefined;

  constructor(replay: HistoryConsumer<Uint8Array>) {
    void this.#read(replay.deliveries());
  }

  /** Sequence of a producer's next item. */
  next(producer: PeerId): number | undefined {
    return this.#places.get(producer)?.next;
  }

  incarnation(producer: PeerId): string | undefined {
    return this.#places.get(producer)?.incarnation;
  }

  /** Descriptions of all deliveries so far. */
  get story(): string[] {
    return this.#run === undefined ? this.events : [...this.events, this.#range()];
  }

  /** Stops reading until it is resumed. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#resume?.();
  }

  async #read(deliveries: AsyncIterable<HistoryDelivery<Uint8Array>>): Promise<void> {
    for await (const delivery of deliveries) {
      this.#note(delivery);
      if (!this.#isPaused) continue;
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
      });
    }
  }

  #note(delivery: HistoryDelivery<Uint8Array>): void {
    if (delivery.kind === "initial-state") {
      this.#describe(`initial state ${numberOf(delivery.item)}${delivery.isFirst ? " first" : ""}`);
      return;
    }
    const { producer, incarnation } = delivery;
    if (delivery.kind === "gap" && delivery.reason === "late") return this.#noteLate(delivery);
    const place = this.#place(producer, incarnation);
    if (delivery.kind === "gap") {
      const { from, to, reason } = delivery;
      if (place.next !== undefined && from !== place.next) {
        this.faults.push(`a gap from ${from} where ${place.next} was expected`);
      }
      if (to !== undefined && to <= from) this.faults.push(`a gap from ${from} to ${to}`);
      place.next = to;
      if (to === undefined) this.#ends.set(`${producer}/${incarnation}`, from);
      this.missed += (to ?? from) - from;
      this.#describe(`gap ${from} to ${to ?? "?"} (${reason})`);
      return;
    }
    const { sequence, item } = delivery;
    this.items++;
    if (numberOf(item) !== sequence) this.faults.push(`${numberOf(item)} arrived as ${sequence}`);
    if (place.next !== undefined && sequence !== place.next) {
      this.faults.push(`${sequence} arrived where ${place.next} was expected`);
    }
    place.next = sequence + 1;
    if (this.#run?.producer === producer && this.#run.to === sequence) this.#run.to++;
    else {
      this.#finish();
      this.#run = { producer, from: sequence, to: sequence + 1 };
    }
  }

  #noteLate({ producer, incarnation, from, to = from }: GapDelivery): void {
    const key = `${producer}/${incarnation}`;
    const end = this.#ends.get(key) ?? 0;
    if (from !== end || to <= from) {
      this.faults.push(`a late gap from ${from} to ${to} of a run that ended at ${end}`);
    }
    this.#ends.set(key, to);
    this.missed += to - from;
    this.#describe(`gap ${from} to ${to} (late)`);
  }

  #place(producer: PeerId, incarnation: string): { next: number | undefined } {
    const place = this.#places.get(producer);
    if (place?.incarnation === incarnation) return place;
    const key = `${producer}/${incarnation}`;
    if (this.#ends.has(key)) this.faults.push("a run of a producer arrived twice");
    this.#finish();
    const begun = { incarnation, next: place === undefined ? undefined : 0 };
    this.#places.set(producer, begun);
    return begun;
  }

  #describe(event: string): void {
    this.#finish();
    this.events.push(event);
  }

  #finish(): void {
    if (this.#run !== undefined) this.events.push(this.#range());
    this.#run = undefined;
  }

  #range(): string {
    return `items ${this.#run?.from} to ${(this.#run?.to ?? 0) - 1}`;
  }
}
