import { type Codec, isMosaikError, ok } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Dice, Process, Program, Simulation } from "@mosaik/simulator";
import {
  definePresence,
  defineTopic,
  type PresenceEntry,
  type PresenceEvent,
  parseTrustedPattern,
  type TopicGap,
  type TopicMessage,
  type TopicSubscription,
  type TrackedEntry,
} from "../../../src/topics/index.ts";
import type {
  EntryFacts,
  Journal,
  Publication,
  RunFacts,
  SubscriptionFacts,
  WatchFacts,
} from "./journal.ts";
import { checkList, matches } from "./model.ts";
import { type Plan, type Reader, settings } from "./plan.ts";

interface Note {
  readonly serial: number;
  readonly paddingBytes: number;
}

interface Status {
  readonly serial: number;
  readonly padding: string;
  readonly revision: number;
}

/** It leaves the padding of a flood undecoded, which would otherwise take most of the time of a seed. */
const codec: Codec<Note> = {
  id: "note",
  encode({ serial, paddingBytes }) {
    const bytes = new Uint8Array(4 + paddingBytes);
    new DataView(bytes.buffer).setUint32(0, serial);
    return bytes;
  },
  decode: ({ buffer, byteOffset, byteLength }) =>
    ok({ serial: new DataView(buffer, byteOffset).getUint32(0), paddingBytes: byteLength - 4 }),
};
const Notes = defineTopic<Note>("notes", { codec });
const Online = definePresence<Status>("online");

const subjects = ["room.1", "room.2", "room.1.typing", "user.1", "user"];
const patterns = [...subjects, "room.*", "room.*", "room.>", "user.>", "*.1", "*", ">", ">"];
const floodBytes = 50_000;
const crowdPadding = "c".repeat(6_000);

/** What all parts of one seed share. */
export interface Stage {
  readonly sim: Simulation;
  readonly plan: Plan;
  readonly journal: Journal;
  readonly dice: Dice;
  /** Resolves when the story is over, and slow readers should catch up. */
  readonly over: Promise<void>;
  isOver: boolean;
}

/** One run of an application that uses a topic and presence, and writes down what it does and sees. */
export class AppProcess implements Program {
  readonly facts: RunFacts;
  readonly node: Process["node"];
  readonly #process: Process;
  readonly #stage: Stage;
  readonly #closers = new Set<() => Promise<void>>();
  readonly #tracked = new Map<EntryFacts, TrackedEntry<Status>>();
  /** The last message of each publisher that any handler of this process was called with. */
  readonly #lastHandled = new Map<RunFacts, number>();
  #meddlings = 0;
  #hasFlooded = false;
  #hasCrowd = false;

  constructor(stage: Stage, process: Process) {
    const { machine, node } = process;
    const { runs } = stage.journal;
    this.#stage = stage;
    this.node = node;
    this.#process = process;
    this.facts = { number: runs.length, machine, peer: node.peer, started: stage.journal.now() };
    runs.push(this.facts);
    this.#trace(`starts on ${machine.name}`);
  }

  /** False while the process cannot run code. */
  get isActive(): boolean {
    return this.facts.ended === undefined && !this.#process.isPaused;
  }

  close(): void {
    this.facts.ended = this.#stage.journal.now();
  }

  ended(isCrash: boolean): void {
    this.facts.ended ??= this.#stage.journal.now();
    this.facts.wasKilled = isCrash;
  }

  /** Does one thing, chosen at random. */
  act(): Promise<void> {
    const { dice, plan } = this.#stage;
    const roll = dice.next();
    if (roll < 0.03 && plan.hasFloods && !this.#hasFlooded) return this.#flood();
    if (roll < 0.06 && plan.hasCrowds && !this.#hasCrowd) return this.#crowd();
    if (roll < 0.4) return this.publishSome();
    if (roll < 0.55) return this.subscribe();
    if (roll < 0.62) return this.#closeOne();
    if (roll < 0.74) return this.track();
    if (roll < 0.86) return this.#changeEntry();
    return roll < 0.93 ? this.watch() : this.list();
  }

  async publishSome(): Promise<void> {
    const count = this.#stage.dice.between(1, 6);
    for (let left = count; left > 0; left--) await this.#publish(this.#pick(subjects));
  }

  /** Publishes several megabytes as fast as it can. */
  async #flood(): Promise<void> {
    this.#hasFlooded = true;
    const isReckless = this.#stage.dice.chance(0.4);
    if (isReckless) this.facts.recklessMs = this.#stage.journal.now().ms;
    this.#trace(isReckless ? "floods without waiting" : "floods");
    // The longer flood is more than a publisher may hold.
    const count = isReckless ? this.#stage.dice.pick([160, 320]) : 160;
    for (let left = count; left > 0; left--) {
      const publishing = this.#publish(this.#pick(subjects), floodBytes);
      if (!isReckless) await publishing;
    }
  }

  async #publish(subject: string, paddingBytes = 0): Promise<void> {
    if (!this.isActive) return;
    const { journal } = this.#stage;
    const serial = journal.publications.length;
    const publication: Publication = {
      serial,
      run: this.facts,
      subject,
      called: journal.now(),
      connected: this.#connected(),
    };
    this.facts.firstPublishMs ??= publication.called.ms;
    journal.publications.push(publication);
    this.#trace(`publishes ${serial} to ${subject}`);
    await this.#call("publish", async () => {
      try {
        await this.node.topics.publish(Notes, subject, { serial, paddingBytes });
        publication.resolved = journal.now();
      } catch (error) {
        const wasPaused = this.#process.pauses.length > 0;
        publication.isInDoubt = wasPaused && isMosaikError(error, "UNKNOWN_OUTCOME");
        publication.isRefused =
          this.facts.recklessMs !== undefined && isMosaikError(error, "OVERLOADED");
        if (!publication.isInDoubt && !publication.isRefused) throw error;
      }
    });
  }

  /**
   * The runs that this one can be expected to reach: itself, those in its catalog, and, because a node that has just
   * started has no catalog yet, those that have been up and healthy for a while.
   */
  #connected(): Set<RunFacts> {
    const { journal } = this.#stage;
    const { ms } = journal.now();
    const { peers } = this.node.discovery.catalog.value;
    const isConnected = (run: RunFacts): boolean => {
      if (run === this.facts) return true;
      if (run.ended !== undefined) return false;
      const isNew = run.started.ms > ms - settings.promptMs;
      if (!isNew && journal.isCalm(ms - settings.promptMs, ms)) return true;
      // The entry in the catalog may be that of an earlier run with the same key.
      return peers.has(run.peer) && journal.runs.find(({ peer }) => peer === run.peer) === run;
    };
    return new Set(journal.runs.filter(isConnected));
  }

  async subscribe(
    reader: Reader = this.#pick(this.#stage.plan.readers),
    pattern = this.#pick(patterns),
  ): Promise<void> {
    const { journal } = this.#stage;
    const facts: SubscriptionFacts = {
      number: journal.subscriptions.length,
      run: this.facts,
      pattern,
      reader,
      called: journal.now(),
      received: [],
      missed: 0,
      unknownLosses: [],
      gaps: 0,
    };
    journal.subscriptions.push(facts);
    this.#trace(`subscribes ${facts.number} (${reader}) to ${pattern}`);
    await this.#call("subscribe", async () => {
      const isLoop = reader === "loop" || reader === "slow" || reader === "stuck";
      const subscription = await (isLoop ? this.#iterate(facts) : this.#handle(facts));
      facts.resolved = journal.now();
      facts.handle = subscription;
      this.#trace(`has subscription ${facts.number}`);
      this.#closers.add(async () => {
        this.#trace(`closes subscription ${facts.number}`);
        facts.closed = journal.now();
        await subscription.close();
      });
    });
  }

  async #iterate(facts: SubscriptionFacts): Promise<TopicSubscription<Note>> {
    const { reader, pattern } = facts;
    const subscription = await this.node.topics.subscribe(Notes, parseTrustedPattern(pattern), {
      bufferBytes: reader === "loop" ? 4 * 1024 * 1024 : 1_024,
      onGap: (loss) => this.#noteLoss(facts, loss),
    });
    const read = async (): Promise<void> => {
      if (reader === "stuck") await this.#stage.over;
      for await (const message of subscription) {
        this.#noteMessage(facts, message);
        if (reader === "slow" && !this.#stage.isOver) await sleep(this.#process.clock, 400);
      }
      if (facts.closed === undefined)
        this.#fail(`subscription ${facts.number} has ended by itself`);
    };
    read().catch((error) => this.#fail(`subscription ${facts.number} has failed with ${error}`));
    return subscription;
  }

  #handle(facts: SubscriptionFacts): Promise<TopicSubscription<Note>> {
    const { journal, dice } = this.#stage;
    const { reader, pattern, number } = facts;
    return this.node.topics.subscribe(Notes, parseTrustedPattern(pattern), {
      onMessage: (message) => {
        const { serial } = message.value;
        const run = journal.publications[serial]?.run ?? this.facts;
        const last = this.#lastHandled.get(run) ?? -1;
        if (serial < last) this.#fail(`a handler got message ${serial} after another got ${last}`);
        if (facts.closed) this.#fail(`subscription ${number} got a message after it was closed`);
        this.#lastHandled.set(run, serial);
        this.#noteMessage(facts, message);
        if (reader === "meddles") this.#meddle();
        if (reader !== "throws") return;
        if (dice.chance(0.5)) throw new Error("a hostile handler");
        return Promise.reject(new Error("a hostile handler"));
      },
      onGap: (loss) => {
        this.#noteLoss(facts, loss);
        if (reader === "throws") throw new Error("a hostile handler");
      },
    });
  }

  #meddle(): void {
    const roll = this.#stage.dice.next();
    if (!this.isActive || this.#stage.isOver || ++this.#meddlings > 12) return;
    if (roll < 0.5) void this.#publish(this.#pick(subjects));
    else if (roll < 0.75) void this.subscribe("handler");
    else void this.#closeOne();
  }

  #noteMessage(facts: SubscriptionFacts, message: TopicMessage<Note>): void {
    // In a simulation, the microtasks of a process still run after it was killed.
    if (this.facts.wasKilled) return;
    const { journal } = this.#stage;
    const { subject, value, publisher, missed } = message;
    const { serial, paddingBytes } = value;
    const sent = journal.publications[serial];
    const isIntact = paddingBytes === 0 || paddingBytes === floodBytes;
    if (sent?.subject !== subject || sent.run.peer !== publisher || !isIntact)
      this.#fail(`message ${serial} has changed on its way`);
    if (!matches(facts.pattern, subject))
      this.#fail(`a subscription to "${facts.pattern}" got a message for "${subject}"`);
    facts.gaps += missed;
    facts.received.push({ serial, at: journal.now() });
    this.#trace(`subscription ${facts.number} gets ${serial}`);
  }

  #noteLoss(facts: SubscriptionFacts, loss: TopicGap): void {
    this.#trace(`subscription ${facts.number} is told of ${JSON.stringify(loss)}`);
    if (loss.count === undefined)
      facts.unknownLosses.push({ ...this.#stage.journal.now(), publisher: loss.publisher });
    else facts.missed += loss.count;
  }

  async #closeOne(): Promise<void> {
    const [close] = this.#stage.dice.sample([...this.#closers], 1);
    if (close === undefined) return;
    this.#closers.delete(close);
    await this.#call("close", close);
  }

  /** Closes all subscriptions, watches and entries. */
  async closeAll(): Promise<void> {
    while (this.#closers.size > 0) await this.#closeOne();
    for (const [facts, entry] of this.#tracked) {
      this.#tracked.delete(facts);
      facts.closed = this.#stage.journal.now();
      await this.#call("close", () => entry.close());
    }
  }

  async track(padding = ""): Promise<void> {
    const { journal } = this.#stage;
    const serial = journal.entries.length;
    const subject = this.#pick(subjects);
    const key = this.#pick(["ann", "bob", "cy"]);
    const facts: EntryFacts = { serial, run: this.facts, subject, key, revisions: [] };
    journal.entries.push(facts);
    this.#trace(`tracks ${serial} under ${subject}`);
    await this.#call("track", async () => {
      const status = { serial, revision: 0, padding };
      this.#tracked.set(facts, await this.node.presence.track(Online, subject, key, status));
      facts.revisions.push(journal.now());
    });
  }

  async #crowd(): Promise<void> {
    this.#hasCrowd = true;
    await Promise.all(Array.from({ length: 250 }, () => this.track(crowdPadding)));
  }

  async #changeEntry(): Promise<void> {
    const { journal, dice } = this.#stage;
    const [[facts, entry] = []] = dice.sample([...this.#tracked], 1);
    if (facts === undefined || entry === undefined) return;
    const { serial, revisions } = facts;
    if (dice.chance(0.4)) {
      this.#trace(`closes entry ${serial}`);
      this.#tracked.delete(facts);
      facts.closed = journal.now();
      return this.#call("close", () => entry.close());
    }
    const revision = revisions.push(journal.now()) - 1;
    this.#trace(`updates entry ${serial} to revision ${revision}`);
    await this.#call("update", () => entry.update({ serial, revision, padding: "" }));
  }

  async watch(pattern = this.#pick(patterns)): Promise<void> {
    const { journal, plan, dice } = this.#stage;
    const facts: WatchFacts = {
      number: journal.watches.length,
      run: this.facts,
      pattern,
      isSlow: plan.readers.includes("slow") && dice.chance(0.4),
      view: new Map(),
    };
    journal.watches.push(facts);
    this.#trace(`begins watch ${facts.number} of ${pattern}`);
    await this.#call("watch", async () => {
      const watch = await this.node.presence.watch(Online, parseTrustedPattern(pattern));
      facts.resolved = journal.now();
      this.#closers.add(async () => {
        this.#trace(`closes watch ${facts.number}`);
        facts.closed = journal.now();
        await watch.close();
      });
      const newest = new Map<number, number>();
      const read = async (): Promise<void> => {
        for await (const event of watch) {
          this.#noteEvent(facts, event, newest);
          if (facts.isSlow && !this.#stage.isOver) await sleep(this.#process.clock, 700);
        }
        if (facts.closed === undefined) this.#fail(`watch ${facts.number} has ended by itself`);
      };
      read().catch((error) => this.#fail(`watch ${facts.number} has failed with ${error}`));
    });
  }

  #noteEvent(facts: WatchFacts, event: PresenceEvent<Status>, newest: Map<number, number>): void {
    const { journal } = this.#stage;
    const { number, view, pattern } = facts;
    const { kind, entry } = event;
    const { serial, revision } = entry.metadata;
    const held = view.get(serial);
    journal.presenceEvents++;
    this.#trace(`watch ${number}: ${kind} of ${serial}, revision ${revision}`);
    this.#checkEntry(pattern, entry);
    const isInTurn =
      kind === "join"
        ? held === undefined && revision >= (newest.get(serial) ?? 0)
        : kind === "update"
          ? event.previous.metadata.revision === held && revision > held
          : revision === held;
    if (!isInTurn)
      this.#fail(
        `watch ${number} got a ${kind} of entry ${serial} at revision ${revision}, but had ${held}`,
      );
    newest.set(serial, revision);
    if (kind !== "leave") return void view.set(serial, revision);

    view.delete(serial);
    const { run = this.facts, closed } = journal.entries[serial] ?? {};
    const { ms } = journal.now();
    const isThere = closed === undefined && run.ended === undefined;
    if (isThere && !facts.isSlow && journal.isUndisturbed([run, this.facts], ms, ms))
      this.#fail(`watch ${number} saw entry ${serial} leave, which is still there`);
  }

  async list(pattern = this.#pick(patterns)): Promise<void> {
    const { journal } = this.#stage;
    const call = { run: this.facts, pattern, called: journal.now(), connected: this.#connected() };
    this.#trace(`lists ${pattern}`);
    await this.#call("list", async () => {
      const entries = await this.node.presence.list(Online, parseTrustedPattern(pattern));
      const view = new Map(entries.map(({ metadata }) => [metadata.serial, metadata.revision]));
      journal.lists++;
      this.#trace(`has listed ${pattern}: ${[...view.keys()].slice(0, 30)}`);
      for (const entry of entries) this.#checkEntry(pattern, entry);
      if (new Set(entries.map(({ id }) => id)).size !== view.size || view.size !== entries.length)
        this.#fail("the ids in a list are not those of distinct entries");
      const problem = checkList(journal, call, view);
      if (problem !== undefined) this.#fail(problem);
    });
  }

  #checkEntry(pattern: string, { subject, key, peer, metadata }: PresenceEntry<Status>): void {
    const tracked = this.#stage.journal.entries[metadata.serial];
    if (tracked?.subject !== subject || tracked.key !== key || tracked.run.peer !== peer)
      this.#fail(`entry ${metadata.serial} has changed on its way`);
    if (!matches(pattern, subject)) this.#fail(`"${pattern}" has shown an entry of "${subject}"`);
  }

  /** Makes a call that must neither fail nor hang for as long as this process runs. */
  async #call(what: string, call: () => Promise<void>): Promise<void> {
    const { journal } = this.#stage;
    const { ms } = journal.now();
    const overdue = this.#process.clock.after(settings.callMsMax, () => {
      if (journal.isUndisturbed([this.facts], ms, journal.now().ms))
        this.#fail(`${what} has not resolved after ${settings.callMsMax} ms`);
    });
    try {
      await call();
    } catch (error) {
      const isExpected = this.facts.ended !== undefined && isMosaikError(error, "CLOSED");
      if (!isExpected) this.#stage.sim.violation(`${what} has failed with ${error}`);
    } finally {
      overdue.cancel();
    }
  }

  #pick<Item>(items: readonly Item[]): Item {
    return this.#stage.dice.pick(items);
  }

  #fail(problem: string): void {
    if (this.facts.ended !== undefined) return;
    this.#stage.sim.violation(`run ${this.facts.number}: ${problem}`);
  }

  #trace(what: string): void {
    this.#stage.sim.trace(`run ${this.facts.number} ${what}`);
  }
}
