import { defineMessage, type PeerId, silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { defineProtocol, type Link } from "@mosaik/transport";
import * as v from "valibot";
import { expect, it } from "vitest";
import { LinkSupervisor, type SupervisorContext } from "./link-supervisor.ts";

const protocol = defineProtocol("supervised", {
  version: 1,
  message: defineMessage("supervised", { maxBytes: 64, schema: v.string() }),
});

/** A dial that the test completes. */
interface Dial {
  readonly atMs: number;
  readonly signal: AbortSignal | undefined;
  readonly link: Link<string>;
  closedWith: string | undefined;
  succeed(): Promise<void>;
  fail(): Promise<void>;
}

/** A supervisor without jitter, whose owner reports each link that closes. */
function supervise(options: { readonly isOnDemand?: boolean } = {}) {
  const world = new World({ seed: 1 });
  const dials: Dial[] = [];
  const events: string[] = [];
  const open = (_protocol: unknown, _peer: PeerId, { signal }: { signal?: AbortSignal }) => {
    const { promise, resolve, reject } = Promise.withResolvers<Link<string>>();
    const close = (reason: string): void => {
      dial.closedWith = reason;
      supervisor.lost(dial.link);
    };
    const dial: Dial = {
      atMs: world.elapsedMs,
      signal,
      link: { close } as Link<string>, // the supervisor only closes links
      closedWith: undefined,
      succeed: () => {
        resolve(dial.link);
        return world.run(0);
      },
      fail: () => {
        reject(new Error("unreachable"));
        return world.run(0);
      },
    };
    dials.push(dial);
    return promise;
  };
  const context: SupervisorContext = {
    open: open as SupervisorContext["open"], // there is only one protocol
    clock: world.clock(),
    random: world.random("backoff"),
    log: silentLogger,
  };
  const supervisor: LinkSupervisor<string> = new LinkSupervisor(context, {
    protocol,
    peer: "peer" as PeerId,
    backoff: { firstMs: 100, longestMs: 400, jitter: 0 },
    opened: () => events.push("opened"),
    unreachable: () => events.push("unreachable"),
    ...(options.isOnDemand && { due: () => events.push("due") }),
  });
  const lastDial = (): Dial => dials.at(-1) ?? expect.unreachable("nothing was dialled");
  /** Waits for the next dial, and returns how long that took. */
  const untilNextDial = async (): Promise<number> => {
    const [count, sinceMs] = [dials.length, world.elapsedMs];
    await world.runUntil(() => dials.length > count);
    return lastDial().atMs - sinceMs;
  };
  supervisor.dial();
  return { world, supervisor, dials, events, lastDial, untilNextDial };
}

it("doubles the delay after each failed dial, up to the limit", async () => {
  const { events, lastDial, untilNextDial } = supervise();
  for (const delayMs of [100, 200, 400, 400]) {
    await lastDial().fail();
    expect(await untilNextDial()).toBe(delayMs);
  }
  expect(events).toEqual(["unreachable", "unreachable", "unreachable", "unreachable"]);
});

it("shortens the delay again after an answer, but not after a link without an answer", async () => {
  const { supervisor, lastDial, untilNextDial } = supervise();
  for (const delayMs of [100, 200]) {
    await lastDial().succeed();
    lastDial().link.close();
    expect(await untilNextDial()).toBe(delayMs);
  }
  await lastDial().succeed();
  supervisor.answered();
  lastDial().link.close();
  expect(await untilNextDial()).toBe(100);
});

it("leaves a lost link open, and ignores its end once another link has replaced it", async () => {
  const { supervisor, lastDial, untilNextDial } = supervise();
  const first = lastDial();
  await first.succeed();
  supervisor.lost(first.link);
  await untilNextDial();
  await lastDial().succeed();
  expect(first.closedWith).toBeUndefined();

  first.link.close();
  expect(supervisor.link).toBe(lastDial().link);
  expect(supervisor.failures).toBe(1);
});

it("a new dial cancels the dial before it, whose link is closed if it still arrives", async () => {
  const { supervisor, events, lastDial } = supervise();
  const first = lastDial();
  supervisor.dial();
  expect(first.signal?.aborted).toBe(true);
  await first.succeed();
  expect(first.closedWith).toBe("cancelled");
  expect(events).toEqual([]);
  expect(supervisor.state).toBe("dialling");
});

it("a new dial closes the current link, which is no failure", async () => {
  const { supervisor, lastDial } = supervise();
  const first = lastDial();
  await first.succeed();
  supervisor.dial();
  expect(first.closedWith).toBe("cancelled");
  expect(supervisor.failures).toBe(0);
});

it("a new dial cancels the backoff", async () => {
  const { world, supervisor, dials, lastDial } = supervise();
  await lastDial().fail();
  supervisor.dial();
  await world.run(10_000);
  expect(dials).toHaveLength(2);
});

it("retryNow() ends a backoff and forgets the failures, but does not disturb a dial", async () => {
  const { supervisor, dials, lastDial, untilNextDial } = supervise();
  await lastDial().fail();
  await untilNextDial();
  supervisor.retryNow();
  expect([dials.length, supervisor.failures]).toEqual([2, 1]);

  await lastDial().fail();
  supervisor.retryNow();
  expect([dials.length, supervisor.failures]).toEqual([3, 0]);
});

it("tells an owner that dials on demand when the backoff is over, and does not dial", async () => {
  const { world, supervisor, dials, events, lastDial } = supervise({ isOnDemand: true });
  await lastDial().fail();
  await world.run(99);
  expect(supervisor.state).toBe("waiting");
  await world.run(10_000);
  expect(supervisor.state).toBe("idle");
  expect(events).toEqual(["unreachable", "due"]);
  expect(dials).toHaveLength(1);
});

it("close() closes the link with its reason, and nothing is dialled afterwards", async () => {
  const { world, supervisor, dials, lastDial } = supervise();
  await lastDial().succeed();
  supervisor.close("going-away");
  supervisor.dial();
  supervisor.retryNow();
  await world.run(10_000);
  expect(dials.map(({ closedWith }) => closedWith)).toEqual(["going-away"]);
});

it("close() cancels the backoff", async () => {
  const { world, supervisor, dials, lastDial } = supervise();
  await lastDial().fail();
  supervisor.close();
  await world.run(10_000);
  expect(dials).toHaveLength(1);
});

it.each(["succeed", "fail"] as const)(
  "the owner does not hear of a dial that goes on to %s after close()",
  async (outcome) => {
    const { world, supervisor, dials, events, lastDial } = supervise();
    supervisor.close();
    await lastDial()[outcome]();
    await world.run(10_000);
    expect(events).toEqual([]);
    expect(dials).toHaveLength(1);
  },
);
