import { type ByteReader, ByteWriter, decodeTotal, invariant } from "@mosaik/primitives/internal";
import { allAnswersBytesMax, answerBytesMax, commandsMax, sessionsMax } from "../config.ts";
import { type CommandFrame, readSession, writeSession } from "../peers/frames.ts";

/** The remembered result of a frame: one encoded outcome per command. */
export interface SessionAnswer {
  readonly sequence: number;
  readonly position: number;
  readonly outcomes: readonly Uint8Array[];
}

/** How many bytes an outcome counts for in the limits on remembered results. */
type OutcomeSize = (outcome: Uint8Array) => number;

const lengthOf: OutcomeSize = (outcome) => outcome.byteLength;

interface Session {
  /** The last sequence that was applied, or skipped because its client gave it up. */
  last: number;
  /** Position of its last frame. */
  usedAt: number;
  /** Results in the order of their sequences; those that the client has received are removed. */
  readonly answers: SessionAnswer[];
  answerBytes: number;
  /** True if captured since the last change: the next change makes a copy. */
  isShared: boolean;
}

/** All sessions at one moment, to be written while they change. */
export interface SessionsCapture {
  /** Number of sessions. */
  readonly size: number;
  readonly horizon: number;
  /** One record per session, least recently used first. */
  readonly records: Iterable<Uint8Array>;
}

/** The decision about a frame. A `stale` frame may be a retry from a session that was forgotten. */
export type Verdict = "fresh" | "duplicate" | "gap" | "stale";

/**
 * The client sessions of the replicated state. They decide which frames are applied, so that each
 * frame takes effect once and in its client's order, however often it is sent (Raft thesis §6.3).
 *
 * 1. A session's frames are applied in sequence order, each at most once. The only gaps are frames
 * that the client gave up (`settled`).
 * 2. Frames of a forgotten session are never applied again. We remember the position of the last
 * forgotten session, and refuse frames of unknown sessions that were created before it.
 * 3. The content depends only on the log, and its size is bounded.
 */
export class Sessions {
  /** Least recently used first. */
  readonly #sessions = new Map<string, Session>();
  /**
   * The key of the most recently used session, if known. That session need not be moved to the end
   * again.
   */
  #latest: string | undefined;
  /** Position up to which sessions may have been forgotten. */
  #horizon = 0;
  /** The size of the remembered results of all sessions, in bytes. */
  #answerBytes = 0;
  readonly #sizeOf: OutcomeSize;

  /** @param sizeOf - lets members forget the same results although their outcomes differ in length. */
  constructor(sizeOf: OutcomeSize = lengthOf) {
    this.#sizeOf = sizeOf;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /**
   * Decides whether the frame at a position is applied. A fresh frame counts as applied from then
   * on.
   */
  admit(frame: Omit<CommandFrame, "commands">, position: number): Verdict {
    const { session: key, sequence, settled, sentAfterPosition } = frame;
    const known = this.#sessions.get(key);
    let session = known;
    if (session === undefined) {
      if (sentAfterPosition < this.#horizon) return "stale";
      session = { last: 0, usedAt: position, answers: [], answerBytes: 0, isShared: false };
    } else session = owned(session);
    session.usedAt = position;
    if (session !== known || key !== this.#latest) this.#use(key, session);
    if (settled > session.last) session.last = settled;
    this.#answerBytes -= forget(session, settled, this.#sizeOf);
    if (sequence <= session.last) return "duplicate";
    if (sequence > session.last + 1 || sequence - settled > commandsMax) return "gap";
    session.last = sequence;
    return "fresh";
  }

  /**
   * Remembers the result of a fresh frame. It must be called before the next frame is admitted.
   *
   * @param count - how many sequence numbers the frame has used, if its client numbers each write.
   * The writes after those can follow in another frame. With 0, the frame is fresh again.
   */
  answer(key: string, answer: SessionAnswer, count = 1): void {
    const known = this.#sessions.get(key);
    invariant(known !== undefined, "an answered frame has a session");
    checkIsFresh(known, answer.sequence);
    invariant(count >= 0, "a session never goes back behind an applied frame");
    const session = owned(known);
    if (session !== known) this.#sessions.set(key, session);
    session.last += count - 1;
    const bytes = bytesOf(answer, this.#sizeOf);
    if (count === 0 || bytes > answerBytesMax) return;
    session.answers.push(answer);
    session.answerBytes += bytes;
    this.#answerBytes += bytes;
    if (session.answerBytes > answerBytesMax) this.#answerBytes -= forget(session, 0, this.#sizeOf);
    if (this.#answerBytes > allAnswersBytesMax) this.#forgetOldestAnswers();
    invariant(session.answerBytes <= answerBytesMax, "the results of a session are bounded");
    invariant(this.#answerBytes <= allAnswersBytesMax, "the results of all sessions are bounded");
  }

  /**
   * Forgets the results of the least recently used sessions. The sessions stay, so their commands are
   * still applied only once. It frees a quarter of the limit, because it has to walk over all sessions.
   */
  #forgetOldestAnswers(): void {
    for (const [key, session] of this.#sessions) {
      if (this.#answerBytes <= 0.75 * allAnswersBytesMax) return;
      if (session.answerBytes === 0) continue;
      this.#answerBytes -= session.answerBytes;
      this.#sessions.set(key, { ...session, answers: [], answerBytes: 0, isShared: false });
    }
  }

  /** The remembered result of a frame. `forgotten`: it was applied, but its result is not known. */
  lookUp(key: string, sequence: number): SessionAnswer | "forgotten" | "unseen" {
    const session = this.#sessions.get(key);
    if (session === undefined || sequence > session.last) return "unseen";
    return session.answers.find((answer) => answer.sequence === sequence) ?? "forgotten";
  }

  /** Captures the current content. It takes one step per session, however large the results are. */
  capture(): SessionsCapture {
    const sessions = [...this.#sessions];
    let answerBytes = 0;
    for (const [, session] of sessions) {
      session.isShared = true;
      answerBytes += session.answerBytes;
    }
    // A member that restores the capture counts again, and must forget the same results as we do.
    invariant(
      answerBytes === this.#answerBytes,
      "the size of all results is the sum of the sessions",
    );
    invariant(sessions.length <= sessionsMax, "the number of sessions is bounded");
    return { size: sessions.length, horizon: this.#horizon, records: written(sessions) };
  }

  /** Clears the sessions, and sets a horizon that was captured. */
  begin(horizon: number): void {
    this.#sessions.clear();
    this.#answerBytes = 0;
    this.#latest = undefined;
    this.#horizon = horizon;
  }

  /** Adds a captured session; false if the record is malformed or repeated. Never throws. */
  add(record: Uint8Array): boolean {
    const known = decodeTotal(record, (reader) => readRecord(reader, this.#sizeOf));
    if (known === undefined || this.#sessions.size >= sessionsMax) return false;
    const [key, session] = known;
    if (this.#sessions.has(key) || !isOrdered(session)) return false;
    this.#sessions.set(key, session);
    this.#answerBytes += session.answerBytes;
    this.#latest = undefined;
    return true;
  }

  #use(key: string, session: Session): void {
    if (key !== this.#latest) this.#sessions.delete(key);
    this.#sessions.set(key, session);
    this.#latest = key;
    if (this.#sessions.size <= sessionsMax) return;
    for (const [oldest, { usedAt, answerBytes }] of this.#sessions) {
      invariant(oldest !== key, "the session in use is never forgotten");
      this.#answerBytes -= answerBytes;
      this.#sessions.delete(oldest);
      this.#horizon = Math.max(this.#horizon, usedAt);
      return;
    }
  }
}

/** Asserts that a frame is the last one that its session has admitted, and has no result yet. */
function checkIsFresh({ last, answers }: Session, sequence: number): void {
  invariant(sequence === last, "frames are applied in the order of their session");
  invariant(sequence > (answers.at(-1)?.sequence ?? 0), "a frame is applied at most once");
}

/** True if a session has results only for applied frames, once each and in their order. */
function isOrdered({ last, answers }: Session): boolean {
  let previous = 0;
  for (const { sequence } of answers) {
    if (sequence <= previous) return false;
    previous = sequence;
  }
  return previous <= last;
}

/** A session that may be changed. */
function owned(session: Session): Session {
  if (!session.isShared) return session;
  return { ...session, answers: [...session.answers], isShared: false };
}

function* written(sessions: readonly (readonly [string, Session])[]): Generator<Uint8Array> {
  for (const [key, { last, usedAt, answers }] of sessions) {
    const writer = new ByteWriter();
    writeSession(writer, key);
    writer.position(last).position(usedAt).u32(answers.length);
    for (const { sequence, position, outcomes } of answers) {
      writer.position(sequence).position(position).u16(outcomes.length);
      for (const outcome of outcomes) writer.bytes(outcome);
    }
    yield writer.finish();
  }
}

function readRecord(reader: ByteReader, sizeOf: OutcomeSize): [string, Session] {
  const key = readSession(reader);
  const [last, usedAt] = [reader.position(), reader.position()];
  const answers: SessionAnswer[] = [];
  let answerBytes = 0;
  const count = reader.count(reader.u32(), commandsMax, 18);
  for (let at = 0; at < count; at++) {
    const [sequence, position] = [reader.position(), reader.position()];
    const outcomes = Array.from({ length: reader.count(reader.u16(), 0xffff, 4) }, () =>
      reader.bytes().slice(),
    );
    const answer = { sequence, position, outcomes };
    answers.push(answer);
    answerBytes += bytesOf(answer, sizeOf);
  }
  return [key, { last, usedAt, answers, answerBytes, isShared: false }];
}

/** Removes the results up to a sequence, and further old ones while there are too many bytes. Returns the bytes freed. */
function forget(session: Session, upTo: number, sizeOf: OutcomeSize): number {
  invariant(!session.isShared, "a captured session never changes");
  const { answers, answerBytes: before } = session;
  let count = 0;
  for (const answer of answers) {
    if (answer.sequence > upTo && session.answerBytes <= answerBytesMax) break;
    session.answerBytes -= bytesOf(answer, sizeOf);
    count++;
  }
  if (count > 0) answers.splice(0, count);
  return before - session.answerBytes;
}

/**
 * If the outcomes of a frame are too large to remember, this empties those that exceed an equal share. Calls share
 * frames, and one large result must not take the results of the other calls with it.
 */
export function withoutLargeOutcomes(outcomes: readonly Uint8Array[]): readonly Uint8Array[] {
  if (outcomes.length < 2 || bytesOf({ outcomes }) <= answerBytesMax) return outcomes;
  const share = answerBytesMax / outcomes.length;
  return outcomes.map((one) => (bytesOf({ outcomes: [one] }) > share ? new Uint8Array(0) : one));
}

/** The counted size of an answer, in bytes. By default, it is an upper bound of its size in a record. */
function bytesOf({ outcomes }: Pick<SessionAnswer, "outcomes">, sizeOf = lengthOf): number {
  let bytes = 32;
  for (const outcome of outcomes) bytes += 4 + sizeOf(outcome);
  return bytes;
}
