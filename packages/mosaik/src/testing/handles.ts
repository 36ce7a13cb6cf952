import { isPromise } from "@mosaik/primitives/internal";
import type { CallKind, Driver, Life } from "./driver.ts";
import type { Extensions } from "./extensions.ts";
import { isRealPromise, tagOf } from "./type-tags.ts";

/** The methods that are not awaited like an ordinary call, by their own name or by their path. */
const kinds: Readonly<Record<string, CallKind>> = {
  waitFor: "job",
  next: "item",
  receive: "item",
  lead: "item",
  "node.schedule": "item",
  // This loop is sure to end, but may wait longer for a missing space than time advances for an item.
  "node.schedule.list().next": "call",
  "node.lock": "lock",
};
/** The steps and waits of a job. Their promises notice when they are awaited, and may be rejected before that. */
const steps = /^run\.(step|sleep|waitForSignal|race|startChild|waitForChild)$/;
/** The method by which such a promise can be followed without awaiting it. See `StepPromise` in `@mosaik/store/jobs`. */
const followStep = Symbol.for("mosaik.follow");
type FollowStep = (onAwait: () => void) => Promise<unknown>;
/** The methods that end something. After a crash there is nothing left for them to end. */
const closers: readonly PropertyKey[] = ["close", "release", Symbol.asyncDispose, Symbol.dispose];
/** The properties that hold data of the application. */
const dataKeys: readonly PropertyKey[] = ["value", "item", "key"];

/** What each proxy stands for. */
const originals = new WeakMap<object, object>();

type Method = (...args: unknown[]) => unknown;

/**
 * Puts proxies around a node and around the handles that it returns. They change no result. They only tell the
 * {@link Driver} which calls the application awaits, and which of its callbacks are running.
 */
export class Handles {
  readonly #driver: Driver;
  readonly #life: Life;
  readonly #extensions: Extensions;
  readonly #fail: (error: Error) => void;
  readonly #proxies = new WeakMap<object, object>();

  /** @param fail - fails the test. */
  constructor(driver: Driver, life: Life, extensions: Extensions, fail: (error: Error) => void) {
    this.#fail = fail;
    this.#extensions = extensions;
    this.#driver = driver;
    this.#life = life;
  }

  /** A property of a node or a handle, as the application gets it. `path` names the owner in explanations. */
  member(owner: object, key: PropertyKey, path: string): unknown {
    const value: unknown = Reflect.get(owner, key);
    const isBuiltIn = key in (typeof owner === "function" ? Function.prototype : Object.prototype);
    if (isBuiltIn || dataKeys.includes(key)) return value;
    // Its function is a part of the calling code, and no callback that time has to wait for.
    if (path === "node" && key === "outside") return value;
    const name = `${path}.${typeof key === "symbol" ? key.description : key}`;
    if (typeof value === "function") return this.#method(owner, key, value as Method, name);
    return isHandle(value) || isInstance(value) ? this.#proxy(value, name) : value;
  }

  /** Lets the driver know when the application awaits a promise. */
  awaitable<Value>(what: string, kind: CallKind, result: Promise<Value>): Promise<Value> {
    return this.#awaitable(what, kind, result);
  }

  #awaitable<Value>(what: string, kind: CallKind, result: Promise<Value>): AwaitablePromise<Value> {
    // A second listener on the result would hide who waits for it, which a transaction has to know of a plain write.
    let settled: Promise<unknown> = result;
    const promise = new AwaitablePromise<Value>((resolve, reject) => {
      settled = result.then(resolve, reject);
    });
    promise.onAwait = this.#driver.call(what, kind, this.#life, settled);
    return promise;
  }

  #proxy(handle: object, path: string): object {
    if (originals.has(handle)) return handle;
    let proxy = this.#proxies.get(handle);
    if (proxy === undefined) {
      // A proxy may not replace the properties of a frozen object.
      proxy = new Proxy(Object.isFrozen(handle) ? { ...handle } : handle, {
        get: (_, key) => this.member(handle, key, path),
        set: (_, key, value) => Reflect.set(handle, key, value),
      });
      this.#proxies.set(handle, proxy);
      originals.set(proxy, handle);
    }
    return proxy;
  }

  #method(owner: object | undefined, key: PropertyKey, method: Method, path: string): Method {
    // The `await using` of Node.js 24 refuses a method that is a proxy.
    if (typeof key === "symbol") return (...args) => this.#call(owner, key, method, args, path);
    return new Proxy(method, {
      get: (_, name) => this.member(method, name, path),
      apply: (_, __, args) => {
        if (key !== "then") return this.#call(owner, key, method, args, path);
        // A condition such as `group.when.online()` is awaited like a promise.
        const met = new Promise((resolve, reject) => method.call(owner, resolve, reject));
        return this.awaitable(path.replace(/\.then$/, ""), "call", met).then(...args);
      },
    });
  }

  #call(
    owner: object | undefined,
    key: PropertyKey,
    method: Method,
    args: readonly unknown[],
    path: string,
  ): unknown {
    const kind = kinds[path] ?? (typeof key === "string" ? kinds[key] : undefined) ?? "call";
    const what = `${path}()`;
    if (this.#life.state === "crashed") {
      if (closers.includes(key)) return Promise.resolve();
      // Callbacks and loops of the crashed node cannot be stopped. Their calls never finish, which comes closest.
      if (!this.#driver.isInCallback && kind !== "item") {
        throw new Error(
          `${what} was called on ${this.#life.name}, which has crashed: restart the node, and open its handles again`,
        );
      }
    }
    const isSubscription = key === "serve" && Reflect.get(Object(args[0]), "subscription") === true;
    const given = args.map((arg) => this.#argument(arg, key, what, isSubscription));
    const result = method.apply(owner, given);
    const returned = (value: unknown): unknown => {
      if (kind === "lock") this.#driver.locked(this.#life, Reflect.get(Object(value), "signal"));
      if (typeof value === "function") return this.#method(undefined, "", value as Method, what);
      if ((key === "open" || key === "consumerGroup") && isInstance(value))
        return this.#proxy(value, `${path}(${Reflect.get(Object(args[0]), "name") ?? args[0]})`);
      // A zone has nothing to close, so it does not look like a handle.
      if (key === "join" && isInstance(value)) return this.#proxy(value, what);
      return isHandle(value) ? this.#proxy(value, what) : value;
    };
    if (!isRealPromise(result)) return returned(result);
    if (steps.test(path)) return this.#step(what, result);
    const promise = this.#awaitable(what, kind, result.then(returned));
    if (key === "lead") {
      // As on a real node, an election that the node's close ends is no unhandled rejection. Misuse must not go unseen.
      promise.catchIfIgnored((error) => {
        if (error instanceof TypeError) this.#fail(error);
      });
    }
    return promise;
  }

  /** Follows the promise of a step or a wait without awaiting it, which would put its job to sleep too early. */
  #step(what: string, result: Promise<unknown>): Promise<unknown> {
    const follow = Reflect.get(result, followStep) as FollowStep | undefined;
    if (follow === undefined) {
      const promise = this.awaitable(what, "call", result);
      promise.catch(() => {});
      return promise;
    }
    // The handler gets the original promise, because a wrapper would listen to it only once.
    const settled = follow.call(result, () => awaited());
    settled.catch(() => {});
    const awaited = this.#driver.call(what, "call", this.#life, settled);
    return result;
  }

  #argument(arg: unknown, key: PropertyKey, what: string, isSubscription: boolean): unknown {
    if (typeof arg === "function") return this.#callback(arg as Method, key, what, isSubscription);
    if (typeof arg !== "object" || arg === null) return arg;
    const original = originals.get(arg);
    if (original !== undefined || !isPlain(arg)) return original ?? arg;
    const listeners = methodsOf(arg).filter(([name]) => /^on[A-Z]|^compensate$/.test(name));
    const watched: [string, unknown][] = listeners.map(([name, run]) => [
      name,
      this.#callback(run, name, what),
    ]);
    if (
      what === "node.groups.join()" &&
      "storage" in arg &&
      typeof arg.storage === "object" &&
      arg.storage !== null
    )
      watched.push(["storage", this.#extensions.storage(arg.storage)]);
    return watched.length === 0 ? arg : { ...arg, ...Object.fromEntries(watched) };
  }

  #callback(callback: Method, key: PropertyKey, call: string, isSubscription = false): Method {
    const what = `the callback of ${call}`;
    const run = { what, life: this.#life, callback, lasts: key === "lead" };
    const itemRun = isSubscription ? { ...run, source: "subscription" as const } : run;
    return new Proxy(callback, {
      apply: (_, self, args: unknown[]) => {
        const given = args.map((arg, at) => {
          // A step is the last argument of its function and of its compensation.
          const isStep = (key === "step" || key === "compensate") && at === args.length - 1;
          if (isStep && isInstance(arg)) return this.#proxy(arg, "step");
          if (key === "transaction" && (isHandle(arg) || isInstance(arg)))
            return this.#proxy(arg, "tx");
          return isHandle(arg) ? this.#proxy(arg, "run") : arg;
        });
        const result = this.#driver.run(run, () => callback.apply(self, given));
        if (tagOf(result) !== "AsyncGenerator") return result;
        // The handler of a streaming function does its work whenever it is asked for the next item.
        const items = result as AsyncGenerator;
        const next = items.next.bind(items);
        items.next = (...sent) => this.#driver.run(itemRun, () => next(...sent));
        return items;
      },
    });
  }
}

/**
 * A promise that notices when it is awaited: `await` calls `then` of a subclass, with both callbacks. A promise that is
 * only kept for later, or only has a `catch`, must not advance time.
 */
class AwaitablePromise<Value> extends Promise<Value> {
  #onAwait: (() => void) | undefined;
  #isIgnored = true;

  set onAwait(listener: () => void) {
    this.#onAwait = listener;
  }

  /** Handles a rejection, and calls a function if nobody else has awaited this promise or chained to it by then. */
  catchIfIgnored(rejected: (reason: unknown) => void): void {
    void super.then(undefined, (reason) => {
      if (this.#isIgnored) rejected(reason);
    });
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<Fulfilled = Value, Rejected = never>(
    fulfilled?: ((value: Value) => Fulfilled | PromiseLike<Fulfilled>) | null,
    rejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    this.#isIgnored = false;
    if (fulfilled && rejected) this.#onAwait?.();
    const derived = super.then(fulfilled, rejected);
    // `then` creates its result with the class of the promise.
    (derived as AwaitablePromise<Fulfilled | Rejected>).#onAwait = this.#onAwait;
    return derived;
  }
}

function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** True for an instance of a class that is not built in. */
function isInstance(value: unknown): value is object {
  return tagOf(value) === "Object" && !isPlain(value as object);
}

function methodsOf(value: object): [string, Method][] {
  return Object.entries(Object.getOwnPropertyDescriptors(value)).flatMap(
    ([name, { value: one }]) => (typeof one === "function" ? [[name, one]] : []),
  );
}

/** Tells a handle from data of the application, which may be an instance of a class but has nothing to close or await. */
function isHandle(value: unknown): value is object {
  if (typeof value !== "object" || value === null || isRealPromise(value)) return false;
  if (Symbol.asyncIterator in value) return true;
  if (tagOf(value) !== "Object") return false;
  if (Symbol.asyncDispose in value || Symbol.dispose in value || isPromise(value)) return true;
  return isPlain(value) && methodsOf(value).length > 0;
}
