// What a job's list of steps means for a deploy. simulation/releases has the model.
import { describe, expect, it } from "vitest";
import { encodeKey } from "../../../src/engine/encoding/key-format.ts";
import { call } from "../../../src/engine/operation.ts";
import type { JobRun, Queue } from "../../../src/jobs/index.ts";
import { encodeJobId } from "../../../src/jobs/queue/job-format.ts";
import { commitStep } from "../../../src/jobs/workflow/operations/step-operations.ts";
import type { Cluster } from "../../cluster.ts";
import { hang, nextDecline, numbers, withQueue } from "../setup.ts";
import { Approval, refuse, timeline, untilState } from "./handlers.ts";

type Handler = (run: JobRun<string>, step: (name: string) => Promise<unknown>) => unknown;

/** The job "a", and the releases that meet it one after the other. */
class Deploys {
  /** The names of the steps whose functions have been called. */
  readonly effects: string[] = [];
  readonly queue: Queue<number>;
  readonly cluster: Cluster;

  constructor(queue: Queue<number>, cluster: Cluster) {
    this.queue = queue;
    this.cluster = cluster;
  }

  /** Lets a release take the job as far as it can. Returns the job's state, or why it was declined. */
  async run(names: string, handler: Handler): Promise<string> {
    const worker = this.#work(this.queue, names, handler);
    const declined = nextDecline(worker).catch(() => undefined);
    await this.cluster.sleep(500);
    await worker.close();
    return (await declined) ?? `${(await this.queue.get("a"))?.state}`;
  }

  /** Lets a release crash as soon as it has begun the step `at`, which never ends. */
  async crash(at: string, names: string, handler: Handler): Promise<void> {
    const node = await this.cluster.client();
    this.#work(await node.open(numbers()), names, handler, at);
    await this.cluster.until(() => this.effects.includes(at));
    await this.cluster.sleep(100);
    this.cluster.kill(node);
    await untilState(this.queue, this.cluster, "a", "waiting");
  }

  /** Ends the job's next or present wait for the signal. */
  async approve(): Promise<void> {
    await this.queue.signal("a", Approval, "ann");
  }

  /** Records steps without a list, as a worker of 9b0124bb5 does, and gives the job back. */
  async recordWithoutList(...names: string[]): Promise<void> {
    const node = await this.cluster.client();
    const { client } = node.data;
    let isRecorded = false;
    const worker = (await node.open(numbers())).work(async (_, { id, token }) => {
      for (const name of names) {
        const change = { name: encodeKey(name), kind: "step", state: "completed" } as const;
        await client.run(call(numbers(), commitStep, { id: encodeJobId(id), token, change }));
      }
      isRecorded = true;
      await hang();
    });
    await this.cluster.until(() => isRecorded);
    await worker.close({ timeoutMs: 0 });
  }

  #work(queue: Queue<number>, names: string, handler: Handler, hangsAt?: string) {
    const perform = (name: string) => {
      this.effects.push(name);
      return name === hangsAt ? hang() : undefined;
    };
    return queue.work((_, run) => handler(run, (name) => run.step(name, () => perform(name))), {
      steps: names === "" ? [] : names.split(" "),
      leaseMs: 1_000,
    });
  }
}

function withJob(test: (deploys: Deploys) => Promise<void>): Promise<void> {
  return withQueue({}, async (queue, cluster) => {
    await queue.add(1, { id: "a" });
    await test(new Deploys(queue, cluster));
  });
}

/** A handler that runs some steps in order. A name that begins with `wait` is a wait for the signal. */
function inOrder(names: string): Handler {
  return async (run, step) => {
    for (const name of names.split(" "))
      await (name.startsWith("wait") ? run.waitForSignal(Approval, { name }) : step(name));
  };
}

/** A release that lists exactly what it runs. */
function release(names: string): [string, Handler] {
  return [names, inOrder(names)];
}

describe("the option steps", () => {
  it.each<[unknown, ErrorConstructor, string]>([
    ["charge", TypeError, "an array of names"],
    [null, TypeError, "an array of names"],
    [new Set(["charge"]), TypeError, "an array of names"],
    [["charge", 1], TypeError, "steps[1]"],
    [[/remind:.+/], TypeError, '"remind:*"'],
    [[Approval], TypeError, "the name of a signal"],
    [[""], RangeError, "steps[0]"],
    [["x".repeat(201)], RangeError, "steps[0]"],
    [["undo:charge"], RangeError, "reserved"],
    [["charge", "charge"], RangeError, '"charge" twice'],
    [Array.from({ length: 51 }, (_, at) => `${at}`.padEnd(200)), RangeError, "at most 10000"],
  ])("refuses a bad value (%#)", (steps, type, message) =>
    withQueue({}, async (queue) => {
      const work = () => queue.work(() => {}, { steps: steps as string[] });
      expect(work).toThrow(type);
      expect(work).toThrow(message);
    }),
  );

  it.each<[string, Handler]>([
    ["a step", (_, step) => step("other")],
    ["a sleep", (run) => run.sleep("other", 1)],
    ["a wait", (run) => run.waitForSignal(Approval, { name: "other" })],
    ["a race", (run) => run.race("other", { approval: Approval })],
    ["a child", (run) => run.startChild("other", numbers(), 2)],
    ["a question", (run) => run.has("other")],
    ["a step inside a step", (run, step) => run.step("outer", () => step("other"))],
  ])("declines the job at %s that it lacks, and says what to add", (_, handler) =>
    withJob(async (job) => {
      expect(await job.run("outer", handler)).toContain('{ steps: ["other"] }');
      expect([job.effects, await timeline(job.queue, "a")]).toEqual([[], []]);
      expect(await job.queue.counts()).toMatchObject({ declined: 1, waiting: 0 });
    }),
  );

  it("declines the job at a question that it lacks while the job sleeps", () =>
    withJob(async (job) => {
      const reason = await job.run("limit", async (run) => {
        await Promise.race([run.sleep("limit", 60_000), job.cluster.sleep(100)]);
        run.has("other");
      });
      expect(reason).toContain('{ steps: ["other"] }');
      expect(await job.queue.get("a")).toMatchObject({ state: "declined" });
    }));

  it("leaves a job alone that was declined for want of it", () =>
    withJob(async (job) => {
      expect(await job.run("", inOrder("charge"))).toContain('{ steps: ["charge"] }');
      const asking: Handler = (run, step) => run.has("charge") && step("charge");
      expect(await job.run("charge", asking)).toBe("completed");
      expect(job.effects).toEqual(["charge"]);
    }));

  it("lets no handler turn a decline into a fallback, a failure or a compensation", () =>
    withJob(async (job) => {
      const handler: Handler = async (run, step) => {
        await run.step("charge", () => {}, { compensate: () => job.effects.push("refund") });
        try {
          await step("ship");
        } catch {
          await step("apologise").catch(refuse);
        }
      };
      expect(await job.run("charge apologise", handler)).toContain('"ship"');
      expect(await job.queue.get("a")).toMatchObject({ state: "declined", error: undefined });
      expect(await job.run("charge ship apologise", handler)).toBe("completed");
      expect(job.effects).toEqual(["ship"]);
    }));
});

describe("a record whose name a worker does not list", () => {
  it("keeps the job from that worker, until the name is listed", () =>
    withJob(async (job) => {
      await job.run(...release("survey wait ship"));
      await job.approve();
      expect(await job.run(...release("wait ship"))).toMatch(/has run .*add "survey"/);
      expect(await job.run("survey wait ship", inOrder("wait ship"))).toBe("completed");
      expect(job.effects).toEqual(["survey", "ship"]);
    }));

  it("may be a step's new name, so the advice warns that listing it is not enough", () =>
    withJob(async (job) => {
      const renamed: Handler = (run, step) =>
        inOrder(run.has("pay") ? "pay wait" : "charge wait")(run, step);
      await job.run("charge pay wait", renamed);
      await job.approve();
      expect(await job.run(...release("charge wait"))).toMatch(/renamed .*run\.has\("pay"\)/);
    }));

  it("keeps that worker from undoing the job", () =>
    withJob(async (job) => {
      const handler: Handler = async (run, step) => {
        await run.step("charge", () => {}, { compensate: () => job.effects.push("refund") });
        if (run.has("hold")) await step("hold");
        await run.waitForSignal(Approval);
      };
      await job.run("charge hold approval", handler);
      await job.queue.cancel("a");
      expect(await job.run("charge approval", inOrder("charge"))).toContain('"hold"');
      expect(await job.run("charge hold approval", handler)).toBe("cancelled");
      expect(job.effects).toEqual(["hold", "refund"]);
    }));

  it("is not needed for a rollback: a job that has not come to a new step completes", () =>
    withJob(async (job) => {
      await job.run(...release("charge wait customs ship"));
      await job.approve();
      expect(await job.run(...release("charge wait ship"))).toBe("completed");
      expect(job.effects).toEqual(["charge", "ship"]);
    }));
});

describe("a name that the job's list lacks", () => {
  it("does not run if it may be the new name of an interrupted first step", () =>
    withJob(async (job) => {
      await job.crash("charge", ...release("charge"));
      expect(await job.run(...release("pay"))).toMatch(/"pay".*"charge".*run\.has\("pay"\)/);
      const renamed: Handler = (run, step) => step(run.has("pay") ? "pay" : "charge");
      expect(await job.run("charge pay", renamed)).toBe("completed");
      expect(job.effects).toEqual(["charge", "charge"]);
    }));

  it("runs once both names are listed, as the advice says, if the old one was a typo", () =>
    withJob(async (job) => {
      const handler = inOrder("charge ship");
      await job.run("charge shpi", handler);
      expect(await job.run("charge ship", handler)).toMatch(
        /"shpi" was never used, that is enough.*another name.*run\.has\("ship"\)/,
      );
      expect(await job.run("charge shpi ship", handler)).toBe("completed");
      expect(job.effects).toEqual(["charge", "ship"]);
    }));

  it("runs before a failed step that a retry has reopened, unless it may be a new name", () =>
    withJob(async (job) => {
      await job.run("charge ship", async (run, step) => {
        await step("charge");
        await run.step("ship", refuse);
      });
      await job.queue.retry("a");
      expect(await job.run("charge pay ship", inOrder("pay ship"))).toContain('come to "charge"');
      expect(await job.run(...release("charge send"))).toContain('asked for "ship"');
      expect(await job.run(...release("charge token ship"))).toBe("completed");
      expect(job.effects).toEqual(["charge", "token", "ship"]);
    }));

  it("runs before a failed child that a retry has reopened", () =>
    withJob(async (job) => {
      const shipping =
        (names: string): Handler =>
        async (run, step) => {
          if (run.id === "child") return job.effects.includes("token") ? step("label") : refuse();
          await inOrder(names)(run, step);
          return run.waitForChild(await run.startChild("ship", numbers(), 2, { id: "child" }));
        };
      await job.run("charge ship label", shipping("charge"));
      await job.queue.retry("a");
      expect(await job.run("charge token ship label", shipping("charge token"))).toBe("completed");
      expect(job.effects).toEqual(["charge", "token", "label"]);
    }));

  it("does not run before a step that waits for its next attempt", () =>
    withJob(async (job) => {
      const retry = { backoffMs: 60_000 };
      await job.run("ship", (run) =>
        run.step("ship", () => Promise.reject(new Error()), { retry }),
      );
      await job.queue.promote("a");
      expect(await job.run(...release("token ship"))).toContain('come to "ship"');
    }));

  it.each([
    ["a step that has ended", "check charge wait", "charge"],
    ["a pending wait", "charge check wait", "wait"],
  ])("does not run before %s", (_, names, ahead) =>
    withJob(async (job) => {
      await job.run(...release("charge wait"));
      await job.queue.promote("a");
      const reason = await job.run(...release(names));
      expect(reason).toMatch(/lacks "check".*run\.has\("check"\)/);
      expect(reason).toContain(`come to "${ahead}"`);
      await job.approve();
      expect(await job.run(...release("charge wait"))).toBe("completed");
      expect(job.effects).toEqual(["charge"]);
    }),
  );

  it("does not run before a wait that has taken an early signal", () =>
    withJob(async (job) => {
      await job.approve();
      await job.crash("ship", ...release("charge wait ship"));
      expect(await job.run(...release("charge check wait ship"))).toContain('come to "wait"');
    }));

  it("runs behind all that the job has done, which run.has() does not notice", () =>
    withJob(async (job) => {
      await job.run("outer inner wait", async (run, step) => {
        await run.step("outer", () => step("inner"));
        await inOrder("wait")(run, step);
      });
      await job.approve();
      await job.run("outer inner wait mail wait-2", inOrder("outer wait mail wait-2"));
      await job.approve();
      await job.run("outer inner wait mail wait-2", (run) => run.has("mail"));
      expect(await job.queue.waitFor("a")).toBe(false);
      expect(job.effects).toEqual(["inner", "mail"]);
    }));

  it("belongs to the job once it has begun, even if it is interrupted and overtaken", () =>
    withJob(async (job) => {
      await job.run(...release("wait pack"));
      await job.approve();
      const handler: Handler = async (run, step) => {
        await inOrder("wait")(run, step);
        await Promise.all([step("mail"), step("pack")]);
      };
      await job.crash("mail", "wait pack mail", handler);
      expect(await job.run(...release("wait pack"))).toContain('"mail"');
      expect(await job.run("wait pack mail", handler)).toBe("completed");
      expect(job.effects).toEqual(["mail", "pack", "mail"]);
    }));
});

it("a name in both lists runs before the steps that the job has recorded", () =>
  withJob(async (job) => {
    await job.run("item:* wait", inOrder("item:2 wait"));
    await job.approve();
    expect(await job.run("item:* wait mail", inOrder("item:1 item:2 wait"))).toBe("completed");
    expect(job.effects).toEqual(["item:2", "item:1"]);
  }));

it("a first step begins only when the job's list and answers are stored", () =>
  withJob(async (job) => {
    const node = await job.cluster.client();
    let hasCrashed = false;
    const crash = () => {
      job.cluster.kill(node);
      hasCrashed = true;
      return hang();
    };
    (await node.open(numbers())).work((_, run) => run.has("settle") && run.step("send", crash), {
      steps: ["send", "settle"],
      leaseMs: 1_000,
    });
    await job.cluster.until(() => hasCrashed);
    await untilState(job.queue, job.cluster, "a", "waiting");
    expect(await job.run(...release("send"))).toContain('asked for "settle"');
    await job.run("send settle gift", (run) => run.has("gift"));
    expect(await job.queue.waitFor("a")).toBe(false);
  }));

describe("a decline beside a running step", () => {
  const beside =
    (job: Deploys, rest: Handler): Handler =>
    async (run, step) => {
      await inOrder("wait")(run, step);
      const charging = run.step("charge", async () => {
        job.effects.push("charge");
        await job.cluster.sleep(100);
      });
      await Promise.all([charging, rest(run, step)]);
    };

  it.each<[string, string, Handler]>([
    ["that the job's list lacks", "wait charge send", (_, step) => step("send")],
    ["that the worker does not list", "wait charge", (_, step) => step("send")],
  ])("for a name %s lets that step be recorded first", (_, names, rest) =>
    withJob(async (job) => {
      await job.run(...release("wait charge ship"));
      await job.approve();
      expect(await job.run(names, beside(job, rest))).toContain('"send"');
      expect(await job.run(names, beside(job, rest))).toContain('"send"');
      expect(await job.run(...release("wait charge ship"))).toBe("completed");
      expect(job.effects).toEqual(["charge", "ship"]);
    }),
  );

  it.each([
    ["returns", () => {}],
    ["throws", refuse],
  ])("holds even if the handler %s meanwhile", (_, end) =>
    withJob(async (job) => {
      const reason = await job.run("first charge", async (run, step) => {
        await step("first");
        void run.step("charge", () => job.cluster.sleep(100));
        void run.step("send", () => {});
        end();
      });
      expect(reason).toContain('"send"');
      expect(await timeline(job.queue, "a")).toEqual(["first completed", "charge completed"]);
    }),
  );

  it("does not wait for ever", () =>
    withJob(async (job) => {
      const worker = job.queue.work(
        async (_, run) => {
          await run.step("first", () => {});
          await Promise.all([run.step("charge", hang), run.step("send", () => {})]);
        },
        { steps: ["first", "charge"] as string[] },
      );
      expect(await nextDecline(worker)).toContain('"send"');
      await worker.close({ timeoutMs: 0 });
    }));

  it("keeps a step from beginning that has waited for the job's list", () =>
    withJob(async (job) => {
      const reason = await job.run("outer charge", (run, step) =>
        Promise.all([run.step("outer", () => step("other")), step("charge")]),
      );
      expect(reason).toContain('"other"');
      expect(job.effects).toEqual([]);
    }));
});

describe("run.has()", () => {
  it("stores a true answer before the next step begins, which keeps older workers away", () =>
    withJob(async (job) => {
      const handler: Handler = (run, step) =>
        inOrder(run.has("settle") ? "send settle" : "send")(run, step);
      await job.crash("send", "send settle", handler);
      expect(await job.run(...release("send"))).toContain('asked for "settle"');
      expect(await job.run("send settle", handler)).toBe("completed");
      expect(job.effects).toEqual(["send", "send", "settle"]);
    }));

  it.each(["ended", "been interrupted"])(
    "is false after an older worker has passed the question, and the old step has %s",
    (how) =>
      withJob(async (job) => {
        const renamed: Handler = async (run, step) => {
          await inOrder("wait")(run, step);
          await inOrder(run.has("pay") ? "pay wait-2" : "charge wait-2")(run, step);
        };
        await job.run("wait charge pay wait-2", renamed);
        await job.approve();
        if (how === "ended") await job.run(...release("wait charge wait-2"));
        else await job.crash("charge", ...release("wait charge wait-2"));
        await job.approve();
        expect(await job.run("wait charge pay wait-2", renamed)).toBe("completed");
        expect(new Set(job.effects)).toEqual(new Set(["charge"]));
      }),
  );

  it.each(["ended", "been interrupted"])(
    "is true after an older worker, if a step that was renamed without it has %s since",
    (how) =>
      withJob(async (job) => {
        const careless = release("wait check wait-2 pay wait-3");
        await job.run(...careless);
        await job.approve();
        await job.run(...release("wait check wait-2 charge wait-3"));
        await job.approve();
        if (how === "ended") await job.run(...careless);
        else await job.crash("pay", ...careless);
        await job.approve();
        const repaired: Handler = (run, step) =>
          inOrder(`wait check wait-2 ${run.has("pay") ? "pay" : "charge"} wait-3`)(run, step);
        expect(await job.run("wait check wait-2 charge pay wait-3", repaired)).toBe("completed");
        expect(new Set(job.effects)).toEqual(new Set(["check", "pay"]));
      }),
  );
});

describe("a job without a list", () => {
  const guarded: Handler = async (run, step) => {
    if (run.has("check")) await step("check");
    await step(run.has("pay") ? "pay" : "charge");
    await inOrder("wait")(run, step);
  };

  it("takes the list of its next worker, even if no step begins there", () =>
    withJob(async (job) => {
      await job.recordWithoutList("charge");
      await job.run("charge wait", refuse);
      await job.queue.retry("a");
      await job.approve();
      expect(await job.run("check charge pay wait", guarded)).toBe("completed");
      expect(job.effects).toEqual([]);
    }));

  it("takes the names of its records if that worker lacks one of them", () =>
    withJob(async (job) => {
      await job.recordWithoutList("charge");
      expect(await job.run(...release("pay wait"))).toContain('"charge"');
      await job.run("check charge pay wait", guarded);
      expect(await timeline(job.queue, "a")).toEqual(["charge completed", "wait waiting"]);
      await job.approve();
      await job.run("charge wait", (run) => [run.has("charge"), run.has("wait")]);
      expect(await job.queue.waitFor("a")).toEqual([true, false]);
      expect(job.effects).toEqual([]);
    }));

  it("takes none from a worker that lists nothing", () =>
    withJob(async (job) => {
      await job.recordWithoutList("charge");
      expect(await job.run("", inOrder("charge"))).toContain('add "charge"');
      await job.run("charge ship", (run) => run.has("ship"));
      expect(await job.queue.waitFor("a")).toBe(true);
    }));
});

describe("a restart", () => {
  const failing: Handler = async (run, step) => {
    await step("charge");
    if (run.has("ship")) await run.step("ship", refuse);
  };
  const asking: Handler = (run) => run.has("gift");

  it("shows neither the list nor the answers, and lets the job take a new list", () =>
    withJob(async (job) => {
      await job.run("charge ship", failing);
      const steps = ["charge completed", "ship failed"];
      expect(await timeline(job.queue, "a")).toEqual(steps);
      expect(await job.queue.restart("a")).toEqual({ discarded: ["charge", "ship"] });
      expect(await timeline(job.queue, "a", true)).toEqual(steps);
      await job.run("gift", asking);
      expect(await job.queue.waitFor("a")).toBe(true);
    }));

  it("from a step keeps the list, and discards the later answers", () =>
    withJob(async (job) => {
      await job.run("charge ship", failing);
      await job.queue.restart("a", { fromStep: "charge" });
      await job.run("charge gift", asking);
      expect(await job.queue.waitFor("a")).toBe(false);
    }));
});
