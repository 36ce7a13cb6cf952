import expressSession, { type SessionData } from "express-session";
import {
  type CacheLimitOptions,
  cborCodec,
  checkDuration,
  checkInteger,
  checkOptions,
  defineMap,
  type Logger,
  type OptionNames,
  outside,
  parseJson,
  type SharedMap,
  type SpaceOptions,
} from "mosaik/internal/adapters";
import * as v from "valibot";
import {
  defaultNames,
  sessionTtlMsDefault,
  touchAfterMsDefault,
  touchAfterShareMax,
} from "../config.ts";
import { storedTtlMs } from "../stores/limits.ts";
import { openOnFirstUse, type StoreNode } from "../stores/open.ts";
import {
  changedFields,
  cookieDateOf,
  generationOf,
  withFieldsOf,
  withoutExpiry,
} from "./changes.ts";
import { holdResponse } from "./hold-response.ts";

/** Options of {@link SessionStore}. */
export interface SessionStoreOptions extends SpaceOptions {
  /** The name of the map that holds the sessions. Stores with the same name share them. Default: `"sessions"`. */
  readonly name?: string | undefined;
  /** How long an idle session is kept if its cookie has no `maxAge` or `expires`, in milliseconds. Default: 24 hours. */
  readonly ttlMs?: number | undefined;
  /**
   * A request that leaves its session unchanged causes a write only if it moves the expiry by at least this many
   * milliseconds, or by a tenth of the session's lifetime if that is less. An idle session can end that much earlier
   * than its cookie. With 0, every request writes. Default: one minute.
   */
  readonly touchAfterMs?: number | undefined;
  /**
   * The maximum number of sessions or bytes, such as `{ bytes: 100e6 }`. Default: only the quota of
   * the key space applies.
   */
  readonly limit?: CacheLimitOptions | undefined;
}

const optionNames: OptionNames<SessionStoreOptions> = {
  name: true,
  ttlMs: true,
  touchAfterMs: true,
  limit: true,
  space: true,
};

/** A session of express-session or @fastify/session. It is stored as JSON, and its cookie decides when it expires. */
export interface StorableSession {
  readonly cookie?: {
    readonly maxAge?: number | null | undefined;
    readonly originalMaxAge?: number | null | undefined;
    readonly expires?: Date | string | null | undefined;
  };
}

/** A session as a request has read it, or as that request has last saved it. */
interface KnownState {
  readonly id: string;
  readonly text: string;
}

type SessionRequest = Parameters<expressSession.Store["regenerate"]>[0];

type SessionsInTransaction = Pick<SharedMap<string, string>, "get" | "ttl" | "set" | "delete">;

type Callback<Value = void> = (error: unknown, value?: Value) => void;

/**
 * A store for express-session and @fastify/session that keeps sessions in a shared map. Once a session is saved, the
 * next request finds it on every process, and a slow request cannot undo a logout. Expired sessions are removed by the data nodes.
 *
 * Each method passes its error to its callback: `NO_QUORUM`, `UNAVAILABLE` or `UNKNOWN_OUTCOME` after ten seconds
 * without a majority of the data nodes, `TOO_LARGE` for a session of more than 500 KiB, and `QUOTA_EXCEEDED`.
 *
 * A response that has already sent its headers, such as an event stream, is not held until its session is saved. After
 * `request.session.destroy()`, answer in its callback. If two requests change one session, the later save replaces the
 * top-level fields that it has changed, or with Fastify the whole session. Keep counters in a map.
 *
 * With tickets, the node needs the grant `write:collection:sessions`, or that for the `name` of the store.
 *
 * @example
 * ```ts
 * import { SessionStore } from "@mosaik/adapters/express-session";
 * import express from "express";
 * import session from "express-session";
 * import { createNode } from "mosaik";
 *
 * const node = await createNode({ network: "shop", data: "memory" });
 * const store = new SessionStore(node);
 * express().use(session({ store, secret: "change me", resave: false, saveUninitialized: false }));
 * ```
 */
export class SessionStore extends expressSession.Store {
  readonly #open: () => Promise<SharedMap<string, string>>;
  readonly #transact: (work: (sessions: SessionsInTransaction) => Promise<void>) => Promise<void>;
  readonly #log: Logger;
  readonly #ttlMs: number;
  readonly #touchAfterMs: number;
  /** The touches that are under way, by session id. A page that loads fifty resources at once needs only one. */
  readonly #touches = new Map<string, { readonly ttlMs: number; readonly done: Promise<void> }>();
  /** The latest save of each request. Every request has its own session object. */
  readonly #lastSaves = new WeakMap<object, Promise<void>>();
  /** A session that is not in here is new, and only a new session is stored under an id that has none. */
  readonly #known = new WeakMap<object, KnownState>();

  /**
   * Creates the store. It does not contact the data nodes until the first request.
   *
   * @throws `TypeError` or `RangeError` if an option is invalid.
   */
  constructor(node: StoreNode, options: SessionStoreOptions = {}) {
    super();
    checkOptions("new SessionStore()", options, optionNames);
    const { name = defaultNames.sessions, limit, space } = options;
    const { ttlMs = sessionTtlMsDefault, touchAfterMs = touchAfterMsDefault } = options;
    checkDuration("ttlMs", ttlMs, "a session cannot be kept forever");
    checkInteger("ttlMs", ttlMs, 1);
    checkInteger("touchAfterMs", touchAfterMs, 0);
    const definition = defineMap(name, { schema: v.string(), codec: cborCodec, limit, space });
    this.#open = openOnFirstUse("new SessionStore()", node, definition, limit);
    this.#transact = (work) => node.transaction((tx) => work(tx.open(definition)));
    this.#log = node.data.client.context.log.child("sessions");
    this.#ttlMs = ttlMs;
    this.#touchAfterMs = touchAfterMs;
  }

  /** Reads the latest state of a session, or `null` if there is none. */
  override get<Session = SessionData>(id: string, callback: Callback<Session | null>): void {
    this.#answer(callback, async () => {
      const text = await (await this.#open()).get(id);
      if (text === undefined) return null;
      const session = parseJson<Session & object>(text);
      this.#known.set(session, { id, text });
      return session;
    });
  }

  /** Only for express-session, which calls this to turn the result of `get` into `request.session`. */
  override createSession(
    request: SessionRequest,
    data: SessionData,
  ): expressSession.Session & SessionData {
    const session = super.createSession(request, data);
    const known = this.#known.get(data);
    if (known !== undefined) this.#known.set(session, known);
    return session;
  }

  /**
   * Saves a session until its cookie expires. If the cookie has expired already, the session is deleted.
   *
   * If this session object was read from the store or saved before, only the fields that have changed since then are
   * written. If the session has ended meanwhile, the call succeeds and stores nothing, as if it had come just before.
   *
   * With Express, a response whose headers have not been sent yet leaves only when the save has ended.
   */
  override set(id: string, session: StorableSession, callback?: Callback): void {
    this.#answer(callback, async () => {
      using _hold = holdResponse(session);
      await this.#save(session, async (text, ttlMs) => {
        const known = this.#known.get(session);
        const sessions = await this.#open();
        if (ttlMs === 0) await sessions.delete(id);
        else if (known?.id === id) await this.#merge(known, text, ttlMs);
        else await sessions.set(id, text, { ttlMs });
        this.#known.set(session, { id, text });
      });
    });
  }

  /**
   * Renews a session until its cookie expires, if that moves its expiry by at least `touchAfterMs`.
   * It never changes the data of a session, and never brings back a session that was destroyed.
   */
  override touch(id: string, session: StorableSession, callback?: Callback): void {
    this.#answer(callback, async () => {
      const ttlMs = this.#ttlMsOf(session);
      const running = this.#touches.get(id);
      if (running !== undefined && this.#isCloseEnough(running.ttlMs, ttlMs)) return running.done;
      const touch = { ttlMs, done: this.#moveExpiry(id, ttlMs) };
      this.#touches.set(id, touch);
      try {
        await touch.done;
      } finally {
        if (this.#touches.get(id) === touch) this.#touches.delete(id);
      }
    });
  }

  /**
   * Replaces a session atomically, unless it was destroyed or regenerated since it was read; in that case the error has
   * the code `ENOENT`. Only @fastify/session calls this. It does so in place of `touch` too, so `touchAfterMs` applies.
   * A request that has not changed its session only renews the cookie.
   *
   * If several requests save one session at the same moment, all succeed and the session of one of them is kept.
   * A regeneration is retried instead, and fails with `CONFLICT` if other saves keep interfering for 30 seconds.
   */
  compareAndSet(
    id: string,
    expectedGeneration: string,
    session: StorableSession & { isModified?(): boolean },
    callback?: Callback,
  ): void {
    this.#answer(callback, async () => {
      // `isModified` compares with the last save that has finished, so it overlooks a change that undoes a pending save.
      const hasOnlyRead = !this.#lastSaves.has(session) && session.isModified?.() === false;
      await this.#save(session, (text, ttlMs) =>
        this.#replace(id, expectedGeneration, text, ttlMs, hasOnlyRead),
      );
    });
  }

  /** Deletes a session, which logs its user out on every process. */
  override destroy(id: string, callback?: Callback): void {
    this.#answer(callback, async () => {
      await (await this.#open()).delete(id);
    });
  }

  /** Reads all sessions into memory, as an object whose keys are their ids. */
  override all(callback: Callback<Record<string, SessionData>>): void {
    this.#answer(callback, async () => {
      const entries: [string, SessionData][] = [];
      for await (const [id, text] of await this.#open()) entries.push([id, parseJson(text)]);
      return Object.fromEntries(entries);
    });
  }

  /** Counts the sessions that have not expired. */
  override length(callback: Callback<number>): void {
    this.#answer(callback, async () => (await this.#open()).size());
  }

  /** Deletes all sessions atomically. */
  override clear(callback?: Callback): void {
    this.#answer(callback, async () => (await this.#open()).clear());
  }

  /** Saves of different requests may take effect in any order, but those of one request may not. */
  async #save(
    session: StorableSession,
    write: (text: string, ttlMs: number) => Promise<void>,
  ): Promise<void> {
    const text = JSON.stringify(session);
    const ttlMs = this.#ttlMsOf(session);
    const earlier = this.#lastSaves.get(session);
    // The first save starts at once, so that a `destroy` which follows it cannot overtake it.
    const save = earlier
      ? Promise.allSettled([earlier]).then(() => write(text, ttlMs))
      : write(text, ttlMs);
    this.#lastSaves.set(session, save);
    await save;
  }

  /** Writing the whole session would undo what other requests have changed, such as a logout that removed the user. */
  #merge({ id, text: before }: KnownState, text: string, ttlMs: number): Promise<void> {
    const changed = changedFields(before, text);
    let firstRead: string | undefined;
    return this.#update(id, ttlMs, (stored) => {
      if (stored === undefined) return undefined;
      firstRead ??= stored;
      // As in `#replace`, a field that was written since our first attempt counts as written after ours.
      const overwritten = changedFields(firstRead, stored);
      const fields = changed.filter((name) => !overwritten.includes(name));
      return withFieldsOf(stored, text, fields);
    });
  }

  #replace(
    id: string,
    expectedGeneration: string,
    text: string,
    ttlMs: number,
    hasOnlyRead: boolean,
  ): Promise<void> {
    const endsGeneration = ttlMs === 0 || generationOf(id, text) !== expectedGeneration;
    let firstRead: string | undefined;
    return this.#update(id, ttlMs, (stored) => {
      if (stored === undefined || generationOf(id, stored) !== expectedGeneration) {
        const error = new Error("the session was destroyed or regenerated by another request");
        throw Object.assign(error, { code: "ENOENT" });
      }
      // This save must be written even after another save, which could not have followed it.
      if (endsGeneration) return text;
      if (hasOnlyRead) return withFieldsOf(stored, text, ["cookie"]);
      firstRead ??= withoutExpiry(stored);
      // If another request has changed the session since our first attempt read it, the result is the same as if ours
      // had been stored just before, and we are done. If every loser wrote again, n parallel saves would send up to
      // n² / 2 writes.
      return withoutExpiry(stored) === firstRead ? text : undefined;
    });
  }

  /** Atomically stores what `change` makes of a session, unless that is `undefined` or hardly moves the expiry. */
  #update(
    id: string,
    ttlMs: number,
    change: (stored: string | undefined) => string | undefined,
  ): Promise<void> {
    return this.#transact(async (sessions) => {
      const [stored, leftMs] = await Promise.all([sessions.get(id), sessions.ttl(id)]);
      const text = change(stored);
      if (text === undefined) return;
      const isFresh = leftMs !== undefined && this.#isCloseEnough(leftMs, ttlMs);
      if (isFresh && stored !== undefined && withoutExpiry(stored) === withoutExpiry(text)) return;
      if (ttlMs === 0) await sessions.delete(id);
      else await sessions.set(id, text, { ttlMs });
    });
  }

  async #moveExpiry(id: string, ttlMs: number): Promise<void> {
    const sessions = await this.#open();
    // A read does not pass through the log. Unlike a note in this process, it also knows of other processes' touches.
    const leftMs = await sessions.ttl(id);
    if (leftMs === undefined || this.#isCloseEnough(leftMs, ttlMs)) return;
    if (ttlMs === 0) await sessions.delete(id);
    else await sessions.expire(id, ttlMs);
  }

  #isCloseEnough(leftMs: number, wantedMs: number): boolean {
    const toleranceMs = Math.min(this.#touchAfterMs, wantedMs * touchAfterShareMax);
    return Math.abs(wantedMs - leftMs) < toleranceMs;
  }

  #ttlMsOf(session: StorableSession): number {
    const { cookie } = session;
    if (!cookie?.expires) return this.#ttlMs;
    // `touch` leaves the stored cookie alone, and express-session renews a cookie only at the end of a request. So in
    // an earlier `save()`, a date that is still as it was read may have long passed although the session is alive.
    const known = this.#known.get(session);
    const isAsRead =
      known !== undefined && cookieDateOf(known.text) === cookieDateOf(JSON.stringify({ cookie }));
    const maxAge = (isAsRead ? cookie.originalMaxAge : undefined) ?? cookie.maxAge;
    // A session that `get` has returned is plain JSON, whose cookie lacks the getter `maxAge`.
    const leftMs = maxAge ?? new Date(cookie.expires).getTime() - Date.now();
    return storedTtlMs("the maxAge of a session's cookie", leftMs);
  }

  /** The callback continues the request that passed it, so it keeps that request's `AsyncLocalStorage`. */
  #answer<Value>(callback: Callback<Value> | undefined, work: () => Promise<Value>): void {
    // A session is no part of a transaction whose callback saves it.
    outside(work).then(
      (value) => callback?.(null, value),
      (error: unknown) => {
        if (callback !== undefined) callback(error);
        else
          this.#log.error("a session could not be changed, and the call has no callback", {
            error,
          });
      },
    );
  }
}
