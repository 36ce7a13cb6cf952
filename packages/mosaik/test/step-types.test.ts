import { expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  defineQueue,
  defineSignal,
  type JobHandler,
  type JobRun,
  type Queue,
  type SignalOutcome,
  type StepName,
} from "../src/index.ts";

const Labels = defineQueue("labels", { schema: z.string() });
const Paid = defineSignal("paid", { schema: z.number() });
const Refunded = defineSignal("refunded", { schema: z.number() });

test("a * in a listed name stands for any text", () => {
  expectTypeOf<StepName<"charge" | "*:book:*">>().toEqualTypeOf<
    "charge" | `${string}:book:${string}`
  >();
  expectTypeOf<StepName<"*">>().toEqualTypeOf<string>();
});

test("a handler can use only the names that its worker lists", () => {
  expectTypeOf((orders: Queue<string>) => {
    // @ts-expect-error the worker lists nothing
    orders.work((_, run) => run.step("charge", () => 1));
    orders.work(
      async (id, run) => {
        expectTypeOf(run).toEqualTypeOf<JobRun<"charge" | "paid" | `item:${string}`>>();
        expectTypeOf(await run.step(`item:${id}`, () => 1)).toEqualTypeOf<number>();
        expectTypeOf(await run.waitForSignal(Paid)).toEqualTypeOf<SignalOutcome<number>>();
        await run.waitForSignal(Paid, { timeoutMs: 1 });
        await run.waitForSignal(Refunded, { name: `item:${id}` });
        await run.race("charge", { refunded: Refunded });
        // @ts-expect-error it is not listed
        await run.step("ship", () => 1);
        // @ts-expect-error it is not listed
        await run.sleep("ship", 1);
        // @ts-expect-error it is not listed
        await run.race("ship", { paid: Paid });
        // @ts-expect-error it is not listed
        await run.startChild("ship", Labels, id);
        // @ts-expect-error it is not listed
        run.has("ship");
        // @ts-expect-error the wait would have the name of its signal
        await run.waitForSignal(Refunded);
        // @ts-expect-error the wait would have the name of its signal
        await run.waitForSignal(Refunded, { timeoutMs: 1 });
        // @ts-expect-error the wait would have another name than its signal
        await run.waitForSignal(Paid, { name: "ship" });
      },
      { steps: ["charge", "paid", "item:*"] },
    );
    // @ts-expect-error a thread has no steps
    orders.workInThreads(new URL(import.meta.url), { steps: ["charge"] });
  }).toBeFunction();
});

test("without the option steps, the compiler's error for a name mentions that option", () => {
  expectTypeOf((orders: Queue<string>) => {
    orders.work((_, run) => {
      expectTypeOf(run.step).parameter(0).toExtend<`${string}option steps${string}`>();
      expectTypeOf(run.step).parameter(0).not.toBeNever();
      expectTypeOf(run).toExtend<JobRun>();
    });
  }).toBeFunction();
});

test("a helper takes the run of any worker that lists the helper's names", () => {
  expectTypeOf<JobRun<"charge" | "ship">>().toExtend<JobRun<"charge">>();
  expectTypeOf<JobRun<"charge">>().toExtend<JobRun>();
  expectTypeOf<JobRun<"charge">>().not.toExtend<JobRun<"charge" | "ship">>();
  expectTypeOf<JobRun<"charge">>().not.toExtend<JobRun<string>>();
  expectTypeOf((orders: Queue<string>, pay: JobHandler<string, number, "charge">) => {
    const nap = <Name extends string>(run: JobRun<Name>, name: NoInfer<Name>) => run.sleep(name, 1);
    orders.work((_, run) => nap(run, "nap"), { steps: ["nap"] });
    orders.work(pay, { steps: ["charge", "ship"] });
    // @ts-expect-error the handler needs "charge"
    orders.work(pay, { steps: ["ship"] });
  }).toBeFunction();
});
