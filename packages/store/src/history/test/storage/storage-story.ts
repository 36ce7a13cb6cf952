import {
  concatBytes,
  decodeUtf8,
  encodeUtf8,
  type PeerId,
  peerId,
  type Random,
  silentLogger,
  streamId,
} from "@mosaik/primitives";
import { type DiskCallResult, MemoryDisk } from "@mosaik/primitives/storage/memory";
import { type VirtualClock, World } from "@mosaik/testing";
import { frame, frameHeaderBytes, frameKinds } from "@mosaik/transport/advanced";
import { offsetOf } from "../../frames.ts";
import type { HistoryLimits } from "../../retention/retained-blocks.ts";
import { openSegmentLog } from "../../retention/segment-log.ts";
import { StoredHistory } from "../../retention/stored-history.ts";
import { sha256 } from "../replay/on-disk.ts";

/** What happened in a story, and which promises were broken. */
export interface StorageOutcome {
  readonly faults: string[];
  restarts: number;
  tornWrites: number;
  itemsChecked: number;
  itemsErased: number;
}

/** The model of a producer's run. */
interface ModelRun {
  readonly name: string;
  readonly producer: PeerId;
  readonly incarnation: string;
  /** Sequence of the next item that it sends. */
  next: number;
  /** The items that the history has called durable. They must be there unless it has dropped them. */
  readonly durable: Set<number>;
  /** The limits have dropped the items before this one, at some time. */
  droppedTo: number;
  /** The items before this one were dropped before a flush, so they must never be seen again. */
  erasedTo: number;
}

const stream = streamId("story");
const unlimited: HistoryLimits = { items: 1e9, bytes: 1e12, ageMs: Infinity };
/** Small, so that a story fills many segments. */
const segmentBytes = 8_000;

/**
 * Feeds a history on a simulated disk from fast and slow producers, under changing limits. The process is closed,
 * killed, or loses power at any call to the disk, also while it recovers, and the disk may fail.
 */
export async function runStorageStory(seed: number): Promise<StorageOutcome> {
  const story = new StorageStory(seed);
  await story.world.settle(story.run(), { withinMs: 3_600_000 });
  return story.outcome;
}

class StorageStory {
  readonly world: World;
  readonly outcome: StorageOutcome = {
    faults: [],
    restarts: 0,
    tornWrites: 0,
    itemsChecked: 0,
    itemsErased: 0,
  };
  readonly #random: Random;
  readonly #disk: MemoryDisk;
  readonly #runs: ModelRun[] = [];
  /** The number of the disk call at which the next accident happens. */
  #accidentAt = Infinity;
  #clock: VirtualClock;
  #isDown = false;
  /** The history that was observed last. */
  #last: StoredHistory | undefined;

  constructor(seed: number) {
    this.world = new World({ seed });
    this.#random = this.world.random("story");
    this.#clock = this.world.clock();
    this.#disk = new MemoryDisk({
      random: this.world.random("disk"),
      onCall: async ({ number, kind }) => {
        if (number === this.#accidentAt) return this.#accident();
        if (kind === "sync") await this.world.sleep(this.#pick([1, 5, 150]));
        return "done";
      },
    });
  }

  async run(): Promise<void> {
    for (let life = 0; life < 8 && this.outcome.faults.length === 0; life++) {
      this.#isDown = false;
      this.#clock = this.world.clock();
      this.#accidentAt = this.#disk.calls + 1 + this.#below(this.#pick([20, 100, 200, 2_000]));
      await this.#live().catch((error: unknown) => {
        if (!this.#isDown) throw error;
      });
      this.#stop();
      this.outcome.restarts++;
      await this.world.sleep(200); // the calls of the dead process come to their end
    }
  }

  /** One life of the process, from opening the log to its end. */
  async #live(): Promise<void> {
    const log = await openSegmentLog(this.#disk.open(stream), stream, sha256, segmentBytes);
    const history: StoredHistory = new StoredHistory({
      limits: this.#pick([
        unlimited,
        unlimited,
        { ...unlimited, items: 40 },
        { ...unlimited, bytes: 20_000 },
        { ...unlimited, ageMs: 2_000 },
      ]),
      log,
      clock: this.#clock,
      logger: { ...silentLogger, warn: () => void this.outcome.tornWrites++ },
      onChange: () => {},
      onSynced: () => this.#observe(history),
      onFailure: (error) => this.#isDown || this.#fault(`the history failed: ${error}`),
    });
    await this.#check(history);
    for (let step = 0; step < 25 && !this.#isDown; step++) {
      this.#send(history);
      if (this.#below(3) === 0) history.syncSoon();
      if (this.#below(12) === 0) await this.#flush(history);
      await this.world.sleep(this.#pick([0, 1, 1, 20, 150, 1_200]));
    }
    if (this.#isDown || this.#below(2) === 0) return this.#observe(history);
    await this.#check(history);
    const sent = this.#held(history);
    await history.close();
    this.#observe(history);
    if (!this.#isDown) for (const [run, sequence] of sent) run.durable.add(sequence);
  }

  #accident(): DiskCallResult {
    this.#isDown = true;
    if (this.#below(4) === 0) return this.#pick<DiskCallResult>(["failed", "full"]);
    this.#stop();
    return "done";
  }

  #stop(): void {
    this.#isDown = true;
    this.#clock.pause();
    const how = this.#pick(["killed", "killed", "dropped", "torn", "reordered"] as const);
    if (how === "killed") this.#disk.kill();
    else this.#disk.crash(how);
  }

  #send(history: StoredHistory): void {
    if (this.#runs.length < 3 || this.#below(40) === 0) this.#addRun();
    const index = this.#runs.length - this.#pick([1, 1, 1, 1, 2, 2, 3]);
    const run = this.#runs[Math.max(0, index)] as ModelRun; // there is at least one
    // Mostly the next items, but sometimes some are lost on the way, or come again.
    const sequence = Math.max(run.erasedTo, run.next + this.#pick([0, 0, 0, 0, 0, 0, 2, -3]));
    const items = 1 + this.#below(8);
    const all = Array.from({ length: items }, (_, at) => textOf(run, sequence + at));
    const frames = concatBytes(...all.map((text) => frame(frameKinds.data, encodeUtf8(text))));
    const atMs = this.#clock.now() - this.#pick([0, 0, 0, 1_500]); // copies from other nodes are older
    history.append(run.producer, { ...run, sequence }, { frames, items, version: 1 }, atMs);
    run.next = Math.max(run.next, sequence + items);
  }

  #addRun(): void {
    const number = this.#runs.length;
    this.#runs.push({
      name: `run${number}`,
      producer: peerId(new Uint8Array(32).fill(number % 3)),
      incarnation: number.toString(16).padStart(16, "0"),
      next: 0,
      durable: new Set(),
      droppedTo: 0,
      erasedTo: 0,
    });
  }

  /** Takes note of what the history calls durable, and of what its limits have dropped. */
  #observe(history: StoredHistory): void {
    for (const run of this.#runs) {
      const { from, to } = history.blocks.storedRange(run.producer, run.incarnation);
      for (let sequence = from; sequence < to; sequence++) run.durable.add(sequence);
      run.droppedTo = Math.max(run.droppedTo, droppedEnd(history, run));
    }
    this.#last = history;
  }

  async #flush(history: StoredHistory): Promise<void> {
    const held = this.#held(history);
    const dropped = this.#runs.map((run) => [run, droppedEnd(history, run)] as const);
    await history.flush();
    for (const [run, sequence] of held) run.durable.add(sequence);
    for (const [run, end] of dropped) {
      this.outcome.itemsErased += Math.max(0, end - run.erasedTo);
      run.erasedTo = Math.max(run.erasedTo, end);
    }
    await this.#checkErased();
  }

  /** Checks that the text of erased items is in no file. */
  async #checkErased(): Promise<void> {
    const copy = this.#disk.fork();
    copy.crash("dropped");
    const directory = copy.open(stream);
    for (const name of await directory.list()) {
      const bytes = await (await directory.open(name, "buffered")).read(0, Infinity);
      const text = Buffer.from(bytes).toString("latin1");
      for (const [item, run, sequence] of text.matchAll(/<run(\d+) (\d+)>/g)) {
        const erasedTo = this.#runs[Number(run)]?.erasedTo ?? 0;
        if (Number(sequence) < erasedTo) this.#fault(`${item} was dropped and is in ${name}`);
      }
    }
  }

  /** Compares all items with the model. */
  async #check(history: StoredHistory): Promise<void> {
    if (this.#last !== undefined) this.#observe(this.#last); // it may have dropped more before it died
    this.#observe(history);
    for (const run of this.#runs) {
      for (let sequence = 0; sequence < run.next; ) {
        const found = history.blocks.find(run.producer, { ...run, sequence });
        if (found.kind === "block") {
          const { items, end } = found.block;
          const frames = await history.read(found.block);
          if (frames !== undefined) this.#compare(run, found.block.sequence, items, frames);
          sequence = end;
          continue;
        }
        const isDropped = sequence < Math.max(run.droppedTo, droppedEnd(history, run));
        if (run.durable.has(sequence) && !isDropped) this.#fault(`${run.name} lost ${sequence}`);
        sequence++;
      }
      const { end = 0 } = history.runs().find((each) => each.incarnation === run.incarnation) ?? {};
      if (end < run.erasedTo) this.#fault(`${run.name} ends before its dropped items`);
    }
    if (history.damaged > 0) this.#fault("a crash counts as damage");
  }

  #compare(run: ModelRun, first: number, items: number, frames: Uint8Array): void {
    if (first < run.erasedTo) this.#fault(`${run.name} has ${first} again`);
    for (let index = 0; index < items; index++) {
      const from = offsetOf(frames, index) + frameHeaderBytes;
      const text = decodeUtf8(frames.subarray(from, offsetOf(frames, index + 1)));
      if (text !== textOf(run, first + index)) this.#fault(`${run.name} altered ${first + index}`);
      this.outcome.itemsChecked++;
    }
  }

  /** The items that the history has now. */
  #held(history: StoredHistory): (readonly [ModelRun, number])[] {
    return this.#runs.flatMap((run) =>
      Array.from({ length: run.next }, (_, sequence) => [run, sequence] as const).filter(
        ([, sequence]) => history.blocks.find(run.producer, { ...run, sequence }).kind === "block",
      ),
    );
  }

  #fault(text: string): void {
    if (this.outcome.faults.length < 5) this.outcome.faults.push(text);
  }

  #below(limit: number): number {
    return Math.floor(this.#random.next() * limit);
  }

  #pick<Value>(values: readonly Value[]): Value {
    return values[this.#below(values.length)] as Value; // the index is in range
  }
}

/** The content of an item, which names it. Some span several sectors. */
function textOf({ name }: ModelRun, sequence: number): string {
  return `<${name} ${sequence}>`.padEnd(sequence % 7 === 0 ? 1_500 : 40, ".");
}

function droppedEnd(history: StoredHistory, { incarnation }: ModelRun): number {
  return history.blocks.droppedRuns.find((run) => run.incarnation === incarnation)?.end ?? 0;
}
