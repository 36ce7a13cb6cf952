import type { RawDefinition } from "@mosaik/groups/internal";
import type { Driver, Life } from "./driver.ts";
import { isRealPromise } from "./type-tags.ts";

/** The methods whose results have asynchronous methods of their own. */
const openers = /^(create|open|openSnapshot|stageSnapshot|detach)$/;

/** Lets time wait for the real work of what an application plugs into a node: services, storages, files and threads. */
export class Extensions {
  readonly #driver: Driver;
  readonly #life: Life;
  /** A node compares the storages of two joins, so each has only one proxy. */
  readonly #storages = new WeakMap<object, object>();

  constructor(driver: Driver, life: Life) {
    this.#driver = driver;
    this.#life = life;
  }

  service<Factory extends object>(name: string, factory: Factory): Factory {
    return this.#watch(factory, `the service "${name}"`);
  }

  storage(storage: object): object {
    const watched =
      this.#storages.get(storage) ?? this.#watch(storage, "the storage of a group", storage);
    this.#storages.set(storage, watched);
    return watched;
  }

  machine(definition: RawDefinition): RawDefinition {
    const { name, open, isBuiltIn } = definition;
    if (isBuiltIn || open === undefined) return definition;
    return { ...definition, ...this.#watch({ open }, `the machine "${name}"`) };
  }

  thread(work: Promise<unknown>): void {
    const run = { what: "a worker thread", life: this.#life, callback: work, lasts: false };
    void this.#driver.run({ ...run, source: "thread" }, () => Promise.allSettled([work]));
  }

  /** @param whole - Given if all methods wait for the same real work, such as the writes to one file. */
  #watch<Target extends object>(target: Target, what: string, whole?: object): Target {
    // A proxy may not replace the properties of a frozen object.
    return new Proxy(Object.isFrozen(target) ? { ...target } : target, {
      set: (_, key, value) => Reflect.set(target, key, value),
      get: (_, key) => {
        const method: unknown = Reflect.get(target, key);
        if (typeof method !== "function" || typeof key === "symbol" || key in Object.prototype)
          return method;
        const opened = (value: unknown): unknown =>
          openers.test(key) && hasMethods(value) ? this.#watch(value, what, whole) : value;
        const run = {
          what,
          life: this.#life,
          callback: whole ?? method,
          lasts: false,
          isPoll: true,
        };
        return new Proxy(method, {
          apply: (_, __, args) => {
            let result: unknown;
            // Other objects with a `then` method, such as conditions, must stay what they are.
            const promise = this.#driver.run({ ...run, source: "extension" }, () => {
              result = method.apply(target, args);
              return isRealPromise(result) ? result : undefined;
            });
            return promise?.then(opened) ?? opened(result);
          },
        });
      },
    });
  }
}

/** Tells a service or an open file from data. */
function hasMethods(value: unknown): value is object {
  return (
    typeof value === "object" &&
    value !== null &&
    ["close", "read", "write"].some((name) => typeof Reflect.get(value, name) === "function")
  );
}
