import { join } from "node:path";
import type { Mutant } from "../../../../../groups/test/campaign.ts";
import { type Behaviour, isCalm, type Plan } from "./plan.ts";

/** The sources that can have planted bugs. */
export const plantable: readonly string[] = ["keyspace", "jobs"].map((name) =>
  join(import.meta.dirname, "..", "..", "..", name, "src", "/"),
);

/** A planted bug that replaces pieces of the sources. */
export function mutant<Plan>(
  name: string,
  bug: string,
  needs: (plan: Plan) => boolean,
  ...patches: readonly (readonly [from: string, to: string])[]
): Mutant<Plan> {
  return { name, bug, needs, patches: patches.map(([from, to]) => ({ from, to })) };
}

const always = (): boolean => true;
const does =
  (...wanted: readonly Behaviour[]) =>
  (plan: Plan): boolean =>
    wanted.some((behaviour) => plan.behaviours.includes(behaviour));
const isCutOff = ({ faults }: Plan): boolean =>
  faults.includes("isolate-worker") || faults.includes("mute-worker");
const hasKeys = ({ keys }: Plan): boolean => keys !== undefined;
const hasKeyRate = ({ keys }: Plan): boolean => keys?.rate !== undefined;
/** Whether the model can check the turns, and keys that may run several jobs compete for few workers. */
const hasTurns = ({ keys, workers }: Plan): boolean =>
  keys !== undefined && keys.rate === undefined && keys.concurrency > 1 && workers === 1;
const hasPlainTurns = (plan: Plan): boolean =>
  hasTurns(plan) && plan.keys?.names.includes(undefined) === true;

/** Bugs that the simulation must find. Most of them are faults that an earlier queue really had. */
export const mutants: readonly Mutant<Plan>[] = [
  mutant("bad-id-spreads", "one bad id rejects the other adds that are under way", always, [
    "const job = this.#format.newJob(value, options, this.#client.context);",
    `const before = this.bad;
       let job;
       try { job = this.#format.newJob(value, options, this.#client.context); } catch (error) { throw (this.bad = error); }
       await null;
       if (this.bad !== before) throw this.bad;`,
  ]),
  mutant("shared-output", "adds that share a write all return the first of their jobs", always, [
    "(await outputs.promise)[at]",
    "(await outputs.promise)[0]",
  ]),
  mutant("gathered-overtaken", "a later write overtakes the adds that are being gathered", always, [
    "this.#gatherer.flush();\n    this.#check(calls, signal);",
    "this.#check(calls, signal);",
  ]),
  mutant(
    "turn-overfills",
    "a worker is given a whole turn, although it has fewer free slots",
    (plan) => plan.hasRush && plan.workers === 1 && plan.faults.length <= 2 && !does("kills")(plan),
    ["Math.min(turnJobs, slots - assigned)", "turnJobs"],
  ),
  mutant(
    "retry-overfills",
    "a full queue takes a retried job",
    ({ capacity, changes }) =>
      capacity !== undefined && changes.includes("retry") && changes.includes("cancel"),
    ["this.#checkRoom(capacity);", ""],
  ),
  mutant("age-kept", "a job that has started still counts as the oldest waiting job", always, [
    "this.#ages.remove(job.atMs);",
    "",
  ]),
  mutant(
    "unreadable-spreads",
    "one unreadable result rejects the other waits",
    does("unreadable"),
    [
      "return this.#format.decodeResult(output, awaited.id);",
      `if (this.bad) throw this.bad;
     try { return this.#format.decodeResult(output, awaited.id); } catch (error) { throw (this.bad = error); }`,
    ],
  ),
  mutant(
    "odd-throw",
    "describing an object without a prototype throws inside the worker",
    does("throws", "flaky"),
    [
      "const error = describeFailure(reported);",
      "const error = String(thrown) && describeFailure(reported);",
    ],
  ),
  mutant("cause-lost", "the stored error lacks its cause", does("throws", "flaky"), [
    "if (value.cause !== undefined) pending.push(",
    "if (false) pending.push(",
  ]),
  mutant(
    "members-lost",
    "the stored error lacks the members of an AggregateError",
    does("throws", "flaky"),
    ["value instanceof AggregateError ? value.errors", "false ? value.errors"],
  ),
  mutant("not-logged", "only the last failed attempt is logged", does("throws", "flaky"), [
    'else log.warn("a job has failed, and will be retried"',
    'else log.debug("a job has failed, and will be retried"',
  ]),
  mutant("errors-forgotten", "only the last error is kept", does("throws"), [
    "const oldest = job.errors - queueLimits.errorsKept;",
    "const oldest = job.errors - 1;",
  ]),
  mutant("not-plain", "a job hides its state from JSON.stringify", always, [
    "return { ...status, value: this.decodeValue(stored.value, status.id) };",
    'return Object.defineProperty({ ...status, value: this.decodeValue(stored.value, status.id) }, "state", { enumerable: false });',
  ]),
  mutant(
    "poison-lives",
    "a job that kills its workers is given back again and again",
    does("kills"),
    ["if (losses < queueLimits.losses) {", "if (losses < 8) {"],
  ),
  mutant("suspects-together", "jobs that have died together run together again", does("kills"), [
    "first(({ suspectToken }) => suspectToken === 0)",
    "free[0]",
  ]),
  mutant("no-timeout", "a run that hangs is not aborted", does("deaf", "hangs"), [
    "clock.after(timeoutMs, () => this.#timedOut(timeoutMs))",
    "undefined",
  ]),
  mutant("permanent-retried", "a PermanentError is retried", does("permanent"), [
    "this.#fail(thrown, isPermanent(thrown) ||",
    "this.#fail(thrown, false ||",
  ]),
  mutant(
    "unstorable-repeated",
    "a result that cannot be stored repeats its job",
    does("unstorable"),
    ["new Error(message, { cause }), true);", "new Error(message, { cause }), false);"],
  ),
  mutant("own-attempts", "the attempts of a job are ignored", does("throws"), [
    "own.attempts ?? definition.attempts",
    "definition.attempts",
  ]),
  mutant("unset-backoff", "a backoff of undefined strands the job", does("flaky", "throws"), [
    "settings.backoffMs ?? retryDefaults.backoffMs",
    "settings.backoffMs",
  ]),
  mutant(
    "cancel-unheard",
    "cancelling does not abort the run",
    (plan) =>
      isCalm(plan) && plan.changes.includes("cancel") && does("slow", "writes", "deaf")(plan),
    ['if (job.state === "running") this.#table.put(indexKey(id, job), nothing);', ""],
  ),
  mutant(
    "dead-letters-unbounded",
    "dead letters are kept without a limit",
    (plan) => plan.retainJobs < 10 && does("throws", "permanent")(plan),
    [
      "for (const state of endStates) this.#trim(state);",
      'this.#trim("completed"); this.#trim("cancelled");',
    ],
  ),
  mutant("no-capacity", "a full queue takes jobs", ({ capacity }) => capacity !== undefined, [
    "if (waiting + delayed + running + sleeping < capacity) return;",
    "if (waiting + running + sleeping < capacity) return;",
  ]),
  mutant("token-repeats", "a token is the number of the attempt, as seen by the handler", always, [
    "      token,\n      signal,",
    "      token: this.#assignment.attempt,\n      signal,",
  ]),
  mutant(
    "stale-report",
    "a former run can report on its job, or on another job with its id",
    isCutOff,
    [
      "if (job === undefined || job.token !== token || job.worker !== number) return;",
      "if (job === undefined) return;",
    ],
  ),
  mutant(
    "late-start",
    "a handler starts long after its job was taken away",
    (plan) =>
      plan.faults.includes("delay-workers") &&
      plan.faults.length <= 2 &&
      plan.rate === undefined &&
      plan.changes.includes("cancel") &&
      plan.changes.includes("remove"),
    ["return now <= startBy;", "return true;"],
  ),
  mutant(
    "unfenced-transaction",
    "run.transaction commits after its run has lost the job",
    (plan) => does("writes")(plan) && isCutOff(plan),
    ["[call(queue, checkRun, { id, token })]", "[]"],
  ),
  mutant(
    "silence-is-death",
    "a blocked worker loses its jobs within its lease",
    (plan) => does("blocks")(plan) || plan.faults.includes("pause-worker"),
    [
      'if (address === "refusing") return rounds',
      'if (cause === "silent" || address === "refusing") return rounds',
    ],
  ),
  mutant(
    "crash-waits",
    "the jobs of a killed worker wait for its lease",
    (plan) => isCalm(plan) && does("kills")(plan),
    ["for (const lease of leases) this.#leases.cutShort(lease);", ""],
  ),
  mutant(
    "slot-freed-early",
    "a handler that has timed out no longer takes a slot",
    does("deaf", "hangs"),
    ["this.#init.concurrency - stuck : 0", "this.#init.concurrency : 0"],
    ["this.#handlers.size < this.#init.concurrency", "true"],
  ),
  mutant(
    "rate-windows",
    "the rate limit starts afresh in each period",
    ({ rate }) => rate !== undefined,
    [
      "this.#context.now - this.#rules().rateMs + 1",
      "this.#context.now - (this.#context.now % this.#rules().rateMs)",
    ],
  ),
  mutant(
    "rate-of-assignments",
    "the rate limit counts assignments, which may start late",
    ({ rate }) => rate !== undefined,
    [
      "this.#table.put(startKey(startBy, token), nothing);",
      "this.#table.put(startKey(atMs, token), nothing);",
    ],
  ),
  mutant(
    "no-global-limit",
    "the global concurrency is off by one",
    (plan) => plan.globalConcurrency !== undefined,
    ["head.counts.running >= concurrency", "head.counts.running > concurrency"],
  ),
  mutant(
    "close-hangs",
    "close() waits for the data nodes without a deadline",
    ({ faults }) =>
      faults.includes("deploy") &&
      faults.some((fault) => fault.endsWith("data-node") || fault === "isolate-worker"),
    ["await waitAtMost(clock, closeReleaseMs, releasing);", "await releasing;"],
  ),
  mutant("key-order", "a new job overtakes the stored jobs of its key", hasKeys, [
    "firstNew.entry < line.firstStored.entry",
    "firstNew.entry > line.firstStored.entry",
  ]),
  mutant("key-concurrency", "the concurrency of a key is off by one", hasKeys, [
    "line.holders < keyConcurrency",
    "line.holders <= keyConcurrency",
  ]),
  mutant(
    "key-freed-by-retry",
    "a job that waits for a retry lets the next job of its key start",
    (plan) => hasKeys(plan) && does("flaky", "throws", "later")(plan),
    [
      "job.holdsKey && !hasEnded(job.state);",
      'job.holdsKey && !hasEnded(job.state) && job.state !== "delayed";',
    ],
  ),
  mutant(
    "key-blocks-holder",
    "a job that runs again waits for the key that it holds",
    (plan) => hasKeys(plan) && does("flaky", "throws", "kills")(plan),
    ["first.entry < lineRange(line).holdersEnd ? first : undefined", "undefined"],
  ),
  mutant(
    "key-kept-by-retry",
    "a dead letter or a cancelled job that is retried takes its key without waiting",
    (plan) =>
      plan.keys?.concurrency === 1 &&
      plan.changes.includes("retry") &&
      does("throws", "permanent", "unstorable")(plan),
    [
      "job.holdsKey && !hasEnded(job.state);",
      "job.key !== null && job.attempt > 0 && !hasEnded(job.state);",
    ],
  ),
  mutant("key-rate", "the rate limit of a key is off by one", hasKeyRate, [
    "line.recentStarts >= keyRateJobs",
    "line.recentStarts > keyRateJobs",
  ]),
  mutant(
    "key-rate-of-assignments",
    "the rate limit of a key counts assignments, which may start late",
    hasKeyRate,
    [
      "table.put(startKey(startBy, token), bytesOfKey(key));",
      "table.put(startKey(this.#init.context.now, token), bytesOfKey(key));",
    ],
  ),
  mutant("key-keeps-turn", "a key keeps its turn for as long as it may start jobs", hasTurns, [
    "this.#dropTurn(line);\n    const { keyRateJobs, keyRateMs }",
    "const { keyRateJobs, keyRateMs }",
  ]),
  mutant("plain-starves-keys", "the jobs without a key never use up their turn", hasPlainTurns, [
    "if (this.#isPlainTurn) head.keys.plainTurn = token;",
    "",
  ]),
  mutant("keys-starve-plain", "the jobs without a key wait for all keys", hasPlainTurns, [
    "this.#init.head.keys.plainTurn < line.turn",
    "false",
  ]),
  mutant(
    "key-priority",
    "a key goes before the jobs without a key, whatever their priorities",
    hasPlainTurns,
    ["line.rank <= rank && ", ""],
  ),
];
