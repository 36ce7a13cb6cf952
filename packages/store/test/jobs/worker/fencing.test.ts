import { invariant } from "@mosaik/primitives/internal";
import { beforeEach, describe, expect, it } from "vitest";
import { encodeKey } from "../../../src/engine/encoding/key-format.ts";
import type { LeaseRef } from "../../../src/engine/lock/lease-operations.ts";
import { call, type EngineCall } from "../../../src/engine/operation.ts";
import { queueLimits } from "../../../src/jobs/queue/operations/limits.ts";
import {
  type JobRecord,
  readJobRecord,
} from "../../../src/jobs/queue/operations/records/job-record.ts";
import { addManyJobs } from "../../../src/jobs/queue/operations/transitions/adding.ts";
import {
  checkRun,
  type Report,
} from "../../../src/jobs/queue/operations/transitions/completing.ts";
import {
  changeWorkerLease,
  registerWorker,
} from "../../../src/jobs/queue/operations/transitions/registering.ts";
import { reportRuns } from "../../../src/jobs/worker/operations.ts";
import { ann, bob, outcomeOf, ScriptedKeyspace } from "../../lock/scripted-keyspace.ts";

const queue = { name: "jobs", kind: "queue", codec: "raw" };
const id = encodeKey("job");
const state = {
  slots: 1,
  stuck: 0,
  longStuck: 0,
  startWithinMs: 1_000,
  quantumJobs: 1,
  receivedToken: 0,
};

type Run = Pick<JobRecord, "worker" | "token">;

let space: ScriptedKeyspace;
beforeEach(() => {
  space = new ScriptedKeyspace();
  space.run(call(queue, addManyJobs, [{ id, value: Uint8Array.of(1) }]));
});

const attempt = (only: EngineCall, peer = ann) => outcomeOf(() => space.run(only, peer));
const grant = () => space.grant({ collection: queue, key: "", isExclusive: false });
const register = (lease: LeaseRef) =>
  call(queue, registerWorker, { lease: lease.id, state, rules: {}, isNew: true });
const exchange = (from: LeaseRef, to: LeaseRef) =>
  call(queue, changeWorkerLease, { from: from.id, to: to.id });
const check = ({ token }: Run) => call(queue, checkRun, { id, token });
const report = (worker: number, one: Report) =>
  call(queue, reportRuns, { worker, state, started: [], reports: [one], steps: [] });
const complete = ({ worker, token }: Run) =>
  report(worker, { kind: "completed", id, token, output: null });
const fail = ({ worker, token }: Run, retryInMs: number | null) =>
  report(worker, { kind: "failed", id, token, error: "no", retryInMs });

function job(): JobRecord {
  const record = readJobRecord(space.machine.view(queue), id);
  invariant(record !== undefined, "the job is kept");
  return record;
}

/** Registers a worker under a lease of one second, which gets the job. */
function startRun(): Run & { readonly lease: LeaseRef } {
  const lease = grant();
  const { worker } = space.run(register(lease));
  expect(job()).toMatchObject({ state: "running", worker });
  return { lease, worker, token: job().token };
}

describe("a run", () => {
  it("can neither write nor fail after its lease has ended, but its result counts", async () => {
    const run = startRun();
    expect(attempt(check(run))).toBe("ok");
    await space.pass(1_000);
    expect(attempt(check(run))).toBe("LEASE_LOST");
    space.run(fail(run, null));
    expect(job().state).toBe("waiting");
    space.run(complete(run));
    expect(job().state).toBe("completed");
  });

  it("can report results and steps only with both the present token and the present worker", () => {
    const former = startRun();
    space.run(fail(former, 0));
    const present = job();
    expect(present).toMatchObject({ state: "running", worker: former.worker });
    expect(attempt(check(former))).toBe("LEASE_LOST");
    const other = space.run(register(grant())).worker;
    for (const { worker, token } of [former, { worker: other, token: present.token }]) {
      const step = call(queue, reportRuns, {
        worker,
        state,
        started: [],
        reports: [],
        steps: [{ id, token }],
      });
      expect(space.run(step).receipts).toEqual([{ outcome: "stale" }]);
      expect(space.run(complete({ worker, token })).refused).toEqual([token]);
    }
    expect(job()).toEqual(present);
  });

  it("is of no use to another node", () => {
    const run = startRun();
    expect(attempt(check(run), bob)).toBe("NOT_ALLOWED");
    expect(attempt(complete(run), bob)).toBe("NOT_ALLOWED");
  });
});

describe("the lease of a worker", () => {
  it("must be for its queue, and serves no second worker", () => {
    const { lease } = startRun();
    expect(attempt(register(space.grant()))).toBe("LEASE_LOST");
    expect(attempt(exchange(lease, space.grant()))).toBe("LEASE_LOST");
    expect(attempt(register(lease))).toBe("ALREADY_EXISTS");
    expect(attempt(exchange(lease, lease))).toBe("ALREADY_EXISTS");
  });

  it("passes its runs on to the lease for which it is exchanged", () => {
    const [{ lease }, next] = [startRun(), grant()];
    space.run(exchange(lease, next));
    space.release(lease);
    expect(job().state).toBe("running");
    space.release(next);
    expect(job()).toMatchObject({ state: "waiting", losses: 0, leaseMs: 0 });
    expect(attempt(exchange(next, grant()))).toBe("LEASE_LOST");
  });

  it("holds the keys of its jobs for one more period after it has expired, because their handlers may still run", async () => {
    space = new ScriptedKeyspace();
    space.run(call(queue, addManyJobs, [{ id, value: Uint8Array.of(1), key: encodeKey("ann") }]));
    startRun();
    await space.pass(1_000);
    const lease = space.grant({ collection: queue, key: "", isExclusive: false, leaseMs: 5_000 });
    const { worker } = space.run(register(lease));
    await space.pass(999);
    expect(job().state).toBe("waiting");
    await space.pass(1);
    expect(job()).toMatchObject({ state: "running", worker });
  });

  it("earns its job a longer lease by expiring, until the job has lost too many workers", async () => {
    for (let losses = 1; losses <= queueLimits.losses; losses++) {
      startRun();
      await space.pass(1_000);
      expect(job()).toMatchObject({ losses, leaseMs: queueLimits.leaseGrowth * 1_000 });
    }
    expect(job().state).toBe("failed");
  });
});
