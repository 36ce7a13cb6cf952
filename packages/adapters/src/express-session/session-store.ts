import {
  cborCodec,
  checkInteger,
  checkOptions,
  type Logger,
  type OptionNames,
} from "@mosaik/primitives";
import { type CacheLimitOptions, defineMap, type SharedMap, ttlMsMax } from "@mosaik/store";
import expressSession, { type SessionData } from "express-session";
import * as v from "valibot";
import {
  defaultNames,
  sessionTtlMsDefault,
  touchAfterMsDefault,
  touchAfterShareMax,
} from "../config.ts";
import { storedTtlMs } from "../stores/limits.ts";
import { openOnFirstUse, type StoreNode } from "../stores/open.ts";

/** Options of {@link SessionStore}. */
export interface SessionStoreOptions {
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
};

/** A session of express-session or @fastify/session. It is stored as JSON, and its cookie decides when it expires. */
export interface StorableSession {
  readonly cookie?: {
    readonly maxAge?: number | null | undefined;
    readonly expires?: Date | string | null | undefined;
  };
}

type SessionsInTransaction = Pick<SharedMap<string, string>, "get" | "ttl" | "set" | "delete">;

type Callback<Value = void> = (error: unknown, value?: Value) => void;

/**
 * A store for express-session and @fastify/session that keeps sessions in a shared map. Once a session is saved, the
 * next request finds it on every process. Expired sessions are removed by the data nodes.
 *
 * Each method passes its error to its callback: `NO_QUORUM`, `UNAVAILABLE` or `UNKNOWN_OUTCOME` after ten seconds
 * without a majority of the data nodes, `TOO_LARGE` for a session of more than 500 KiB, and `QUOTA_EXCEEDED`.
 *
 * @example
 * ```ts
 * import { SessionStore } from "@mosaik/adapters/express-session";
 * import express from "express";
 * import session from "express-session";
 * import { createNode } from "mosaik";
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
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
  /** The latest `compareAndSet` of each request. Every request has its own session object. */
  readonly #lastSaves = new WeakMap<StorableSession, Promise<void>>();

  /**
   * Creates the store. It does not contact the data nodes until the first request.
   *
   * @throws `TypeError` or `RangeError` if an option is invalid.
   */
  constructor(node: StoreNode, options: SessionStoreOptions = {}) {
    super();
    checkOptions("new SessionStore()", options, optionNames);
    const { name = defaultNames.sessions, limit } = options;
    const { ttlMs = sessionTtlMsDefault, touchAfterMs = touchAfterMsDefault } = options;
    checkInteger("ttlMs", ttlMs, 1, ttlMsMax);
    checkInteger("touchAfterMs", touchAfterMs, 0);
    const definition = defineMap(name, { schema: v.string(), codec: cborCodec, limit });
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
      return text === undefined ? null : JSON.parse(text);
    });
  }

  /** Saves a session until its cookie expires. If the cookie has expired already, the session is deleted. */
  override set(id: string, session: StorableSession, callback?: Callback): void {
    this.#answer(callback, async () => {
      const text = JSON.stringify(session);
      const ttlMs = this.#ttlMsOf(session);
      const sessions = await this.#open();
      if (ttlMs === 0) await sessions.delete(id);
      else await sessions.set(id, text, { ttlMs });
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
   *
   * If several requests save one session at the same moment, all succeed and the session of one of them is kept.
   * A regeneration is retried instead, and fails with `CONFLICT` if other saves keep interfering for 30 seconds.
   */
  compareAndSet(
    id: string,
    expectedGeneration: string,
    session: StorableSession,
    callback?: Callback,
  ): void {
    this.#answer(callback, async () => {
      const text = JSON.stringify(session);
      const ttlMs = this.#ttlMsOf(session);
      // Saves of different requests may take effect in any order, but those of one request may not.
      const save = Promise.allSettled([this.#lastSaves.get(session)]).then(() =>
        this.#replace(id, expectedGeneration, text, ttlMs),
      );
      this.#lastSaves.set(session, save);
      await save;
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
      for await (const [id, text] of await this.#open()) entries.push([id, JSON.parse(text)]);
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

  #replace(id: string, expectedGeneration: string, text: string, ttlMs: number): Promise<void> {
    const endsGeneration = ttlMs === 0 || generationOf(id, text) !== expectedGeneration;
    let firstRead: string | undefined;
    return this.#transact(async (sessions) => {
      const [stored, leftMs] = await Promise.all([sessions.get(id), sessions.ttl(id)]);
      if (stored === undefined || generationOf(id, stored) !== expectedGeneration) {
        const error = new Error("the session was destroyed or regenerated by another request");
        throw Object.assign(error, { code: "ENOENT" });
      }
      firstRead ??= stored;
      // Another request has saved the session since our first attempt read it. A save replaces the whole session, so
      // the result is the same as if ours had been stored just before that save, and we are done. If every loser wrote
      // again, n parallel saves would send up to n² / 2 writes. A save that ends the generation must still be written,
      // because the other save could not have followed it.
      if (stored !== firstRead && !endsGeneration) return;
      const isFresh = leftMs !== undefined && this.#isCloseEnough(leftMs, ttlMs);
      if (isFresh && withoutExpiry(stored) === withoutExpiry(text)) return;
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

  #ttlMsOf({ cookie }: StorableSession): number {
    if (!cookie?.expires) return this.#ttlMs;
    // A session that `get` has returned is plain JSON, whose cookie lacks the getter `maxAge`.
    const leftMs = cookie.maxAge ?? new Date(cookie.expires).getTime() - Date.now();
    return storedTtlMs("the maxAge of a session's cookie", leftMs);
  }

  /** The callback continues the request that passed it, so it keeps that request's `AsyncLocalStorage`. */
  #answer<Value>(callback: Callback<Value> | undefined, work: () => Promise<Value>): void {
    work().then(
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

/** The generation of a stored session, as @fastify/session defines it. */
function generationOf(id: string, text: string): unknown {
  return JSON.parse(text).__fastifySessionMetadata?.generation ?? id;
}

/** The text of a session without the dates that @fastify/session moves with every request. */
function withoutExpiry(text: string): string {
  const { cookie, ...data } = JSON.parse(text);
  return JSON.stringify([data, { ...cookie, expires: undefined, originalExpires: undefined }]);
}
