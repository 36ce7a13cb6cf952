import { MosaikError } from "@mosaik/primitives";
import {
  ByteWriter,
  concatBytes,
  decodeTotal,
  detached,
  inspectable,
  invariant,
  isPromise,
} from "@mosaik/primitives/internal";
import { fingerprintInterval } from "../config.ts";
import type { MachineVersion, RawDefinition } from "../machine/machine-definition.ts";
import {
  checkFirstChunk,
  copyChunk,
  UnknownVersion,
  VersionCommand,
  VersionedMachine,
} from "../machine/machine-versions.ts";
import { copyAnswer } from "../machine/plain-state/copy.ts";
import { encodeRecording } from "../machine/plain-state/encode.ts";
import { recordState } from "../machine/plain-state/recording.ts";
import { asynchronousApply, Rejection, type StateMachine } from "../machine/state-machine.ts";
import { decodeVersionedCommand } from "../machine/versioned-command.ts";
import { type CommandFrame, decodeCommandFrame } from "../peers/frames.ts";
import { firstLevel } from "../raft/limits.ts";
import { type HashRecord, noData, type RaftEntry, type SnapshotMeta } from "../raft/log.ts";
import { cutRecords, RecordJoiner } from "../snapshots/snapshot-file.ts";
import { snapshotChunkBytesMax } from "../storage/port.ts";
import type {
  AnyPersistentMachine,
  FailureLatch,
  MachineFolder,
  OpenState,
} from "./machine-folder.ts";
import {
  type Outcome,
  outcomeOfRejection,
  outcomeOfStoredReason,
  thrownReason,
} from "./outcome.ts";
import { hashResult, isHashedByValue } from "./result-hash.ts";
import { Sessions, type Verdict, withoutLargeOutcomes } from "./sessions.ts";
import { StateScans } from "./state-scans.ts";

/** The first byte of an encoded outcome. */
const outcomeKinds = { result: 0, rejected: 1, nothing: 2, lostResult: 3 } as const;

/** The result of applying an entry with commands. */
export interface Applied<Result> {
  /** The indexes of the outcomes that were too large to remember, if there are any. They mean nothing. */
  readonly forgotten?: readonly number[];
  readonly position: number;
  readonly session: string;
  readonly sequence: number;
  readonly verdict: Verdict;
  /** One outcome per command, if the frame was fresh. */
  readonly outcomes: readonly Outcome<Result>[];
}

/** A persistent machine, and its state at the checkpoint at which it was opened. */
interface MachineInFiles {
  readonly folder: MachineFolder;
  readonly current: OpenState;
  readonly checkpoint: { readonly state: ReplicatedState<AnyPersistentMachine> } | undefined;
}

/** Called before each command of an entry is applied, with its number from 0. */
type BeforeCommand = (command: number) => void;

/**
 * Called when the machine threw something other than a {@link Rejection}.
 *
 * @param command - The name of the command, if its handler has failed.
 */
export type OnThrow = (error: unknown, position: number, command?: string) => void;

/**
 * A member's copy of the replicated state: the user's machine, and the sessions that keep retries
 * from being applied twice.
 *
 * 1. Entries are applied in order, each once; the same entries give the same state, outcomes and
 * hash.
 * 2. Never throws for a command: one that cannot be decoded is rejected, and one that throws has failed, on every member alike.
 * 3. Throws once the files of a persistent machine have failed. That happens at one member only, so it
 * must never decide the outcome of a command.
 * 4. Results and answers are copies, so that neither a caller nor a later command can change the other's objects.
 */
export class Replica<Command, Result, Query, Answer> {
  readonly scans: StateScans = new StateScans();
  /** The results at the last round position, by which an operator can compare members that are busy. */
  checkpoint: HashRecord | undefined;
  readonly #definition: RawDefinition<Command, Result, Query, Answer>;
  readonly #onThrow: OnThrow;
  readonly #files: FailureLatch | undefined;
  #machine: StateMachine<Command, Result, Query, Answer>;
  #sessions = new Sessions();
  #hash = new RunningHash();
  #position = 0;
  #unsettled = false;

  #startsOver: boolean;

  /**
   * With `startsOver`, another replica's state is shown until `begin` is called or a snapshot is
   * restored. With `stored`, the state is that of a persistent machine.
   */
  constructor(
    definition: RawDefinition<Command, Result, Query, Answer>,
    onThrow: OnThrow,
    startsOver = false,
    stored?: MachineInFiles,
  ) {
    this.#definition = definition;
    this.#files = stored?.folder.latch;
    this.#onThrow = (error, position, command) => {
      this.#files?.check(error);
      onThrow(error, position, command);
    };
    this.#startsOver = startsOver;
    this.#machine = stored?.current.machine ?? detached(() => definition.create());
    if (stored?.checkpoint) this.#set(stored.checkpoint.state);
    if (this.versions !== undefined) this.versions.isShown = !startsOver;
  }

  /** The machine, if it can change its version. */
  get versions(): VersionedMachine<Command, Result, Query, Answer> | undefined {
    return this.#machine instanceof VersionedMachine ? this.#machine : undefined;
  }

  /** Shows this state from now on, instead of another replica's. */
  begin(): void {
    if (this.#startsOver) this.#begin();
  }

  #begin(): void {
    const startsOver = this.#startsOver;
    this.#startsOver = false;
    detached(() => this.#machine.begins?.(startsOver));
  }

  get position(): number {
    return this.#position;
  }

  /** The present state. It changes with the next entry. */
  get state(): ReplicatedState<StateMachine<Command, Result, Query, Answer>> {
    return {
      machine: this.#machine,
      sessions: this.#sessions,
      hash: this.#hash,
      position: this.#position,
    };
  }

  /** Queries the machine. @throws errors of the machine. */
  query(query: Query): Answer {
    const answer = this.liveAnswer(query);
    return this.#definition.isBuiltIn ? answer : copyAnswer(answer);
  }

  /** Like {@link query}, but the answer may be a part of the state. */
  liveAnswer(query: Query): Answer {
    const answer = detached(() => this.#machine.query(query));
    this.#files?.check();
    return answer;
  }

  /** Applies the next entry. Returns the result if it holds commands. */
  apply(entry: RaftEntry, beforeCommand?: BeforeCommand): Applied<Result> | undefined {
    invariant(entry.index === this.#position + 1, "entries are applied in order, each once");
    this.scans.finish();
    if (entry.configuration?.machineLevel) this.#raiseLevel(entry.configuration.machineLevel);
    this.#position = entry.index;
    const applied = entry.kind === "command" ? this.#applyFrame(entry, beforeCommand) : undefined;
    if (entry.index % fingerprintInterval === 0) this.checkpoint = this.results;
    // The machine may have caught the failure of its files, and returned a result or a rejection.
    this.#files?.check();
    return applied;
  }

  /** The level whose rules apply, if the machine has levels. */
  get level(): number | undefined {
    return this.#machine.level;
  }

  /** @throws UnknownVersion */
  #raiseLevel(level: number): void {
    if (level <= (this.level ?? firstLevel)) return;
    const { latestLevel = firstLevel, name } = this.#definition;
    if (level > latestLevel)
      throw new UnknownVersion(
        `'${name}' is at level ${level}, and this release knows ${latestLevel}: install the release of the others`,
      );
    this.#machine.raiseLevel?.(level);
    // While the hash is empty, a snapshot counts as the initial state, and would lose the level.
    this.#hash.number(level);
  }

  /** Calls `settled` of the machine: work that it postponed is done now. */
  settle(): void {
    if (!this.#unsettled) return;
    this.#unsettled = false;
    try {
      detached(() => this.#machine.settled?.());
    } catch (error) {
      this.#onThrow(error, this.#position);
    }
  }

  /** The hash of all results so far. It says which commands were rejected or have failed, but not why. */
  get results(): HashRecord {
    return { position: this.#position, hash: this.#hash.value };
  }

  /** The state itself, if the machine has `initial`. */
  get plainState(): object | undefined {
    return this.versions?.plainState;
  }

  /** The hash of a hand-written machine's fingerprint, if it has one. */
  fingerprint(): number | undefined {
    try {
      const print = this.#machine.fingerprint?.();
      this.#files?.check();
      if (print === undefined || print.byteLength === 0) return undefined;
      const hash = new RunningHash();
      hash.bytes(print);
      return hash.value;
    } catch (error) {
      this.#onThrow(error, this.#position);
      return undefined;
    }
  }

  /** The remembered result of a frame whose entry may be covered by a snapshot. */
  findApplied(session: string, sequence: number): Applied<Result> | "forgotten" | "unseen" {
    const answer = this.#sessions.lookUp(session, sequence);
    if (typeof answer === "string") return answer;
    const outcomes = answer.outcomes.map(
      (bytes): Outcome<Result> =>
        bytes.length === 0 ? { kind: "lost-result" } : this.#decodeOutcome(bytes),
    );
    const forgotten = answer.outcomes.flatMap((bytes, at) => (bytes.length === 0 ? at : []));
    const applied = {
      position: answer.position,
      session,
      sequence,
      verdict: "fresh",
      outcomes,
    } as const;
    return forgotten.length === 0 ? applied : { ...applied, forgotten };
  }

  /**
   * The present state in chunks of {@link snapshotChunkBytesMax}, to be read while further entries
   * are applied. It yields `undefined` where a pause is possible.
   *
   * @param chunks - the machine's snapshot, if the caller has just taken it.
   * @param takeBuffer - gives the buffer for the next chunk, if the caller wants to use its buffers again.
   * @throws errors of the machine.
   */
  snapshot(
    chunks: Iterable<Uint8Array | undefined> = this.#capture(),
    takeBuffer?: () => Uint8Array,
  ): Iterable<Uint8Array | undefined> {
    const records = inTurn(ownRecords(this.state), chunks);
    return cutRecords(records, snapshotChunkBytesMax, takeBuffer);
  }

  /**
   * Starts reading a snapshot; the present state stays until it is complete. @throws errors of the
   * machine.
   *
   * @param position - the position of the snapshot in the log. A state that an operator restored was
   * captured at an earlier one.
   */
  startRestore(position: number): SnapshotSink {
    return new SnapshotRestore(this.#definition.create(), (state) =>
      this.adopt({ ...state, position }),
    );
  }

  /** Replaces the state, and tells its machine that it is in use. */
  adopt(state: ReplicatedState<StateMachine<Command, Result, Query, Answer>>): void {
    this.#set(state);
    this.#begin();
  }

  #set(state: ReplicatedState<StateMachine<Command, Result, Query, Answer>>): void {
    this.scans.finish();
    this.#machine = state.machine;
    this.#sessions = state.sessions;
    this.#hash = state.hash;
    this.checkpoint = undefined;
    this.#position = state.position;
    this.#unsettled = false;
  }

  /** The machine's chunks, safe from the commands that are applied while they are read. */
  #capture(): Iterable<Uint8Array | undefined> {
    const { versions, plainState } = this;
    if (versions && plainState)
      return versions.withVersion(this.scans.capture(recordState(plainState), encodeRecording));
    const chunks = this.#machine.snapshot();
    if (this.#definition.isBuiltIn) return chunks;
    return Array.from(chunks, copyChunk);
  }

  #applyFrame(entry: RaftEntry, beforeCommand?: BeforeCommand): Applied<Result> | undefined {
    const frame = decodeCommandFrame(entry.data);
    if (frame === undefined) return undefined;
    const { session, sequence } = frame;
    const verdict = this.#sessions.admit(frame, entry.index);
    const outcomes = verdict === "fresh" ? this.#carryOut(frame, entry, beforeCommand) : [];
    return { position: entry.index, session, sequence, verdict, outcomes };
  }

  #carryOut(
    frame: CommandFrame,
    entry: RaftEntry,
    beforeCommand?: BeforeCommand,
  ): readonly Outcome<Result>[] {
    const { commands, session, sequence, isSentOnce } = frame;
    const remembered: Uint8Array[] = [];
    const outcomes = commands.map((command, number) => {
      beforeCommand?.(number);
      const { outcome, kind, body } = this.#encoded(this.#run(command, entry));
      const isMutable = outcome.kind === "result" && Object(outcome.result) === outcome.result;
      const copy = isMutable && !this.#definition.isBuiltIn ? this.#decodeResult(body) : undefined;
      this.#hash.number(kind);
      if (copy?.kind === "result" && isHashedByValue(this.#definition.result.codec))
        this.#hash.number(hashResult(copy.result));
      else if (outcome.kind === "result") this.#hash.bytes(body);
      // A release may reword a rejection. A switch of versions counts as rejected whether it succeeds or not.
      else this.#hash.number(this.versions?.switchedTo ?? 0);
      if (!isSentOnce) remembered.push(concatBytes(Uint8Array.of(kind), body));
      return copy ?? outcome;
    });
    this.#unsettled = true;
    if (!isSentOnce)
      this.#sessions.answer(session, {
        sequence,
        position: entry.index,
        outcomes: withoutLargeOutcomes(remembered),
      });
    return outcomes;
  }

  #run(bytes: Uint8Array, { index: position, term }: RaftEntry): Outcome<Result> {
    const { versions } = this;
    const versioned = decodeVersionedCommand(bytes);
    if (versions?.beginWith(versioned?.startVersion) && versions.isShown) versions.begins(false);
    // A machine in files has only one version.
    const rules = versions?.rules ?? this.#definition.versions[0];
    const version = rules?.version ?? 0;
    const own = versioned ? versioned.encodings.get(version) : bytes;
    if (own === undefined) return notValidFor(version);
    // The schema was checked where the command was executed. Checking again could make members
    // diverge, because they may have different schemas.
    const decoded = this.#definition.command.codec.decode(own);
    if (!decoded.ok) return rejected("the command cannot be decoded");
    const isOfFirstVersion = !versioned && !(decoded.value instanceof VersionCommand);
    if (isOfFirstVersion && versions?.switchedTo !== undefined) return notValidFor(version);
    try {
      const context = { position, term };
      // The commands of many requests are applied in one turn.
      const result = detached(() => this.#machine.apply(decoded.value, context));
      if (!isPromise(result)) return { kind: "result", result };
      result.then(undefined, () => {}); // an unhandled rejection would end the process of every member
      const reason = asynchronousApply(this.#definition.name);
      this.#onThrow(new TypeError(reason), position, nameOf(decoded.value, rules));
      return { kind: "failed", reason };
    } catch (thrown) {
      const error = inspectable(thrown);
      if (error instanceof Rejection)
        return outcomeOfRejection(this.#definition.name, error.reason);
      if (error instanceof UnknownVersion) throw error; // the member stops: the others have other rules
      this.#onThrow(error, position, nameOf(decoded.value, rules));
      return { kind: "failed", reason: thrownReason };
    }
  }

  #encoded(outcome: Outcome<Result>): { outcome: Outcome<Result>; kind: number; body: Uint8Array } {
    if (outcome.kind === "rejected" || outcome.kind === "failed") {
      const body = new ByteWriter().text(outcome.reason).finish();
      return { outcome, kind: outcomeKinds.rejected, body };
    }
    if (outcome.kind === "lost-result")
      return { outcome, kind: outcomeKinds.lostResult, body: noData };
    if (outcome.result === undefined) return { outcome, kind: outcomeKinds.nothing, body: noData };
    try {
      const body = this.#definition.result.codec.encode(outcome.result);
      return { outcome, kind: outcomeKinds.result, body };
    } catch (error) {
      this.#onThrow(error, this.#position);
      return this.#encoded({ kind: "lost-result" });
    }
  }

  #decodeOutcome(bytes: Uint8Array): Outcome<Result> {
    const outcome = decodeTotal<Outcome<Result>>(bytes, (reader) => {
      const kind = reader.u8();
      if (kind === outcomeKinds.rejected)
        return outcomeOfStoredReason(this.#definition.name, reader.text(0xffff));
      if (kind === outcomeKinds.lostResult) return { kind: "lost-result" };
      if (kind === outcomeKinds.nothing) return { kind: "result", result: undefined as Result }; // it was undefined
      return this.#decodeResult(reader.raw(reader.left));
    });
    return outcome ?? { kind: "lost-result" };
  }

  #decodeResult(body: Uint8Array): Outcome<Result> {
    const decoded = this.#definition.result.codec.decode(body);
    if (decoded.ok) return { kind: "result", result: decoded.value };
    return { kind: "lost-result" };
  }
}

/** A switch of versions has no name, and neither have the commands of the key space. */
function nameOf(command: unknown, rules: MachineVersion | undefined): string | undefined {
  return rules?.names.command.find((name) => name === Object(command).name);
}

function notValidFor(version: number): Outcome<never> {
  return rejected(
    `the group runs version ${version} of its machine, whose schema has not accepted the command`,
  );
}

function rejected(reason: string): { readonly kind: "rejected"; readonly reason: string } {
  return { kind: "rejected", reason };
}

type AnyMachine = StateMachine<never, unknown, never, unknown>;

/** The replicated state at a position. */
export interface ReplicatedState<Machine> {
  readonly machine: Machine;
  readonly sessions: Sessions;
  readonly hash: RunningHash;
  readonly position: number;
}

const format = 1;

/**
 * The group's own part of a state: a head, and one record per session. In a snapshot the machine's chunks
 * follow. The records may be read later and still show the state at the call.
 */
export function ownRecords(state: ReplicatedState<unknown>): Iterable<Uint8Array> {
  const { size, horizon, records } = state.sessions.capture();
  const [a, b] = state.hash.words;
  const head = new ByteWriter(29).u8(format).position(state.position).u32(a).u32(b);
  head.position(horizon).u32(size);
  return inTurn([head.finish()], records);
}

function* inTurn<Item>(...all: readonly Iterable<Item>[]): Generator<Item> {
  for (const records of all) yield* records;
}

/** Refuses a backup that some members of the group might not understand (R20). @throws `INCOMPATIBLE` */
export function checkImportedLevel(
  { level = firstLevel }: Pick<AnyMachine, "level">,
  { configuration }: SnapshotMeta,
): void {
  const { machineLevel = firstLevel } = configuration;
  if (level <= machineLevel) return;
  throw new MosaikError(
    "INCOMPATIBLE",
    `the backup is at level ${level}, but its destination is still at level ${machineLevel}: start the new release on all members first`,
    { detail: "format" },
  );
}

/** A snapshot that is being read. */
export interface SnapshotSink {
  /**
   * Reads the next chunk, one record per step; yields false if it is not part of a snapshot.
   * @throws errors of the machine.
   */
  take(chunk: Uint8Array): Iterable<boolean>;
  /** Replaces the state. Returns false, and changes nothing, if chunks are missing. */
  finish(): boolean;
}

/**
 * A state that is being read from the chunks of a snapshot, beside the present one until it is
 * complete.
 */
export class SnapshotRestore<Machine extends Pick<AnyMachine, "restore">> implements SnapshotSink {
  readonly #records = new RecordJoiner();
  readonly #machine: Machine;
  readonly #adopt: (state: ReplicatedState<Machine>) => void;
  readonly #sessions = new Sessions();
  readonly #hash = new RunningHash();
  #position: number | undefined;
  #sessionsLeft = 0;
  #chunksRead = 0;

  constructor(machine: Machine, adopt: (state: ReplicatedState<Machine>) => void) {
    this.#machine = machine;
    this.#adopt = adopt;
  }

  *take(chunk: Uint8Array): Generator<boolean> {
    for (const record of this.#records.take(chunk)) yield this.#record(record);
  }

  finish(): boolean {
    const position = this.#position;
    if (position === undefined || this.#sessionsLeft > 0 || !this.#records.isBetweenRecords)
      return false;
    // A hand-written first version may have no chunks.
    if (this.#machine instanceof VersionedMachine && !this.#hash.isEmpty) this.#machine.beginWith();
    this.#adopt({ machine: this.#machine, sessions: this.#sessions, hash: this.#hash, position });
    return true;
  }

  #record(record: Uint8Array): boolean {
    if (this.#position === undefined) return this.#head(record);
    if (this.#sessionsLeft === 0) {
      // Before the first command, each member has the initial state of its own latest version.
      if (this.#machine instanceof VersionedMachine && this.#hash.isEmpty) return true;
      if (this.#chunksRead++ === 0) checkFirstChunk(this.#machine, record);
      this.#machine.restore(record);
      return true;
    }
    this.#sessionsLeft--;
    return this.#sessions.add(record);
  }

  #head(record: Uint8Array): boolean {
    const [found = 0] = record;
    if (found > format) {
      const message = `the state has format ${found}, and this release reads format ${format}: install the release that wrote it`;
      throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
    }
    this.#position = decodeTotal(record, (reader) => {
      if (reader.u8() === 0) return undefined;
      const position = reader.position();
      this.#hash.words = [reader.u32(), reader.u32()];
      this.#sessions.begin(reader.position());
      this.#sessionsLeft = reader.u32();
      return position;
    });
    return this.#position !== undefined;
  }
}

/**
 * A running 64-bit hash (two FNV-1a lanes) over the effects of commands. It detects accidents, not
 * attacks.
 */
class RunningHash {
  #a = 0x811c9dc5;
  #b = 0x01000193;

  /** Adds a number of at most 53 bits. */
  number(value: number): void {
    this.#word(value >>> 0);
    this.#word(Math.floor(value / 2 ** 32));
  }

  /** Adds bytes, their length first. */
  bytes(bytes: Uint8Array): void {
    let a = this.#a ^ bytes.byteLength;
    let b = this.#b + bytes.byteLength;
    for (let index = 0; index < bytes.byteLength; index++) {
      const byte = bytes[index] ?? 0;
      a = Math.imul(a ^ byte, 0x01000193);
      b = Math.imul((b << 5) ^ (b >>> 27) ^ byte, 0x9e3779b1);
    }
    this.#a = a >>> 0;
    this.#b = b >>> 0;
  }

  /** The hash as two words of 32 bits. */
  get words(): readonly [number, number] {
    return [this.#a, this.#b];
  }

  /** Continues from a hash. */
  set words([a, b]: readonly [number, number]) {
    this.#a = a >>> 0;
    this.#b = b >>> 0;
  }

  /** True if nothing was added. */
  get isEmpty(): boolean {
    return this.value === new RunningHash().value;
  }

  /** The hash as a number of 53 bits. */
  get value(): number {
    return (this.#a >>> 11) * 2 ** 32 + this.#b;
  }

  #word(word: number): void {
    this.#a = Math.imul(this.#a ^ word, 0x85ebca6b) >>> 0;
    this.#a = (this.#a ^ (this.#a >>> 15)) >>> 0;
    this.#b = Math.imul(this.#b ^ word, 0xc2b2ae35) >>> 0;
    this.#b = (this.#b ^ (this.#b >>> 13)) >>> 0;
  }
}
