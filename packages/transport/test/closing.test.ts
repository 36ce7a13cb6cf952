import { type Logger, silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { composeNode, type Service, type ServiceFactory } from "../src/index.ts";
import { createMemoryNetwork } from "../src/memory/index.ts";

it.each(["its signal", "a handler"])(
  "a node that %s closes logs the error of a service that fails to close",
  async (closer) => {
    const world = new World({ seed: 1 });
    const clock = world.clock();
    const errors: unknown[] = [];
    const log: Logger = {
      ...silentLogger,
      error: (_, facts) => errors.push(facts?.["error"]),
      child: () => log,
    };
    const failure = new Error("the disk is gone");
    const broken: ServiceFactory<Service> = {
      dependencies: [],
      create({ lifecycle }) {
        const isCaller = (): boolean => closer === "a handler";
        lifecycle.addWork(async () => {}, "handler", isCaller);
        return { close: () => Promise.reject(failure) };
      },
    };
    const stop = new AbortController();
    const node = await composeNode({
      network: "closing",
      transport: createMemoryNetwork({ clock, random: world.random("network") }).transport(),
      services: { broken },
      signal: stop.signal,
      log,
      tuning: { system: { clock, random: world.random("node") } },
    });
    if (closer === "a handler") await node.close();
    else stop.abort();
    await world.run(1_000);
    expect(errors).toEqual([failure]);
  },
);
