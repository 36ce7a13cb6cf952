// A caller overloads two handlers of the other release. They must refuse calls, keep answering, and recover.
import { deepStrictEqual, ok } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { defineFunction, isMosaikError } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Cast, Stage } from "../stage.ts";

const Render = defineFunction("render", { input: z.number(), output: z.number() });

const timeoutMs = 500;
const workMs = 20;
/** How many calls both handlers together compute in a second. */
const capacity = 2 * (1_000 / workMs);

type Tally = Record<"answered" | "refused" | "missed", number>;

export function title({ one, other }: Cast): string {
  return `a caller of ${other.name} overloads two handlers of ${one.name}`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  const caller = await stage.start(other);
  const handlers = [await stage.start(one), await stage.start(one)];
  for (const handler of handlers) await handler.run(serve);
  await caller.run(untilAvailable);

  await stage.eventually(async () => {
    const tally = await caller.run(offer, 3 * capacity, 3);
    const isLimited = tally.refused > tally.missed && tally.answered > (3 * capacity) / 2;
    ok(isLimited, `the handlers do not cope with their overload: ${JSON.stringify(tally)}`);
  });
  await stage.eventually(async () => {
    const { refused, missed } = await caller.run(offer, capacity / 4, 1);
    deepStrictEqual(
      { refused, missed },
      { refused: 0, missed: 0 },
      "lost calls after the overload",
    );
  });
}

/** The handler blocks after an `await`, so only a limit on starts protects it. */
export function serve({ node }: ProgramContext): void {
  node.functions.serve(Render, async (page) => {
    await sleep(1);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, workMs);
    return page;
  });
}

export async function untilAvailable({ node, signal }: ProgramContext): Promise<void> {
  await node.functions.when.available(Render, { atLeast: 2, signal });
}

/** Begins calls at a fixed rate. It throws if an answer is wrong, or if anything but the overload has failed a call. */
export async function offer(
  { node }: ProgramContext,
  perSecond: number,
  seconds: number,
): Promise<Tally> {
  const tally: Tally = { answered: 0, refused: 0, missed: 0 };
  const render = async (page: number): Promise<void> => {
    await sleep((1_000 * page) / perSecond);
    const startedAt = performance.now();
    try {
      const answer = await node.functions.call(Render, page, { timeoutMs });
      if (answer !== page) throw new Error(`the call ${page} has the answer ${answer}`);
      tally.answered++;
    } catch (error) {
      if (!isMosaikError(error)) throw error;
      const isRefused =
        error.code === "UNAVAILABLE" && /no-capacity|expired/.test(JSON.stringify(error.data));
      if (isRefused) tally.refused++;
      // A handler that cannot read a frame closes its link, which fails the calls long before their deadlines.
      else if (performance.now() - startedAt > timeoutMs / 2) tally.missed++;
      else throw error;
    }
  };
  await Promise.all(Array.from({ length: perSecond * seconds }, (_, page) => render(page)));
  return tally;
}
