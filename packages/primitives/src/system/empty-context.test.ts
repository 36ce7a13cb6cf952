import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { expect, it } from "vitest";
import { WatchSource } from "../async/watch.ts";
import { createDetach } from "./empty-context.ts";
import { systemClock } from "./node.ts";

const tenant = new AsyncLocalStorage<string>();

it("the context is empty even if mosaik was loaded inside a request", async () => {
  const detach = tenant.run("first", createDetach);
  await tenant.run("second", async () => {
    expect(detach(() => tenant.getStore())).toBeUndefined();
    const later = detach(async () => {
      await undefined;
      return tenant.getStore();
    });
    expect(await later).toBeUndefined();
    expect(tenant.getStore()).toBe("second");
  });
});

it("enterWith() lasts for its own function, and reaches neither the caller nor other functions", async () => {
  const detach = createDetach();
  const own = detach(async () => {
    tenant.enterWith("red");
    const nested = detach(() => tenant.getStore());
    await undefined;
    return [nested, tenant.getStore()];
  });
  expect(tenant.getStore()).toBeUndefined();
  expect(detach(() => tenant.getStore())).toBeUndefined();
  expect(await own).toEqual([undefined, "red"]);
});

it("the caller keeps its context when the function throws", () => {
  const fail = () => {
    throw new Error("broken");
  };
  tenant.run("red", () => {
    expect(() => createDetach()(fail)).toThrow("broken");
    expect(tenant.getStore()).toBe("red");
  });
});

it("timers of the clock and listeners of a watch do not run in the context that set them off", async () => {
  const watch = new WatchSource(0);
  const seen = await tenant.run("red", () => {
    const stores = [
      new Promise((resolve) => systemClock.soon(() => resolve(tenant.getStore()))),
      new Promise((resolve) => systemClock.after(0, () => resolve(tenant.getStore()))),
      new Promise((resolve) => watch.subscribe(() => resolve(tenant.getStore()))),
    ];
    watch.set(1);
    return Promise.all(stores);
  });
  expect(seen).toEqual([undefined, undefined, undefined]);
});

it("a version of Node whose context cannot be erased is refused at the start", () => {
  class PrivateResource extends AsyncResource {
    readonly #inner = new AsyncResource("private");
    override runInAsyncScope<Value>(run: () => Value): Value {
      return this.#inner.runInAsyncScope(run);
    }
  }
  expect(() => createDetach(PrivateResource)).toThrow(
    "cannot give callbacks an empty AsyncLocalStorage",
  );
});
