import { join } from "node:path";
import type { Mutant } from "../../../../groups/test/campaign.ts";
import type { Fault, Plan } from "./plan.ts";

/** The sources that can have planted bugs. */
export const plantable: readonly string[] = ["topics", "presence"].map((name) =>
  join(import.meta.dirname, "..", "..", name, "/"),
);

function mutant(
  name: string,
  bug: string,
  needs: (plan: Plan) => boolean,
  ...patches: readonly (readonly [from: string, to: string])[]
): Mutant<Plan> {
  return { name, bug, needs, patches: patches.map(([from, to]) => ({ from, to })) };
}

const always = (): boolean => true;
const suffers =
  (...wanted: readonly Fault[]) =>
  ({ faults }: Plan): boolean =>
    wanted.some((fault) => faults.includes(fault));
const hasSlowReader = ({ readers }: Plan): boolean =>
  readers.includes("slow") || readers.includes("stuck");

/** Bugs that the simulation must find: at least one for each check of the model. */
export const mutants: readonly Mutant<Plan>[] = [
  mutant("hasty-subscribe", "subscribe resolves before the publishers know the pattern", always, [
    "applied = Math.min(applied, source.awaitedAfter);",
    "void source;",
  ]),
  mutant("hasty-publish", "the first messages do not wait for the subscribers", always, [
    "this.#held = snapshot === undefined ? [] : undefined;",
    "this.#held = undefined;",
  ]),
  mutant("no-registrars", "the first use of a topic trusts the catalog", always, [
    "if (next.length === 0) break;",
    "break;",
  ]),
  mutant(
    "before-joining",
    "a new node publishes and subscribes before it has joined",
    ({ newcomers }) => newcomers > 0,
    ["await condition(discovery.joined, (joined) => joined, { signal });", ""],
  ),
  mutant("reversed", "the first messages are sent in reverse", always, [
    "const held = this.#held ?? [];",
    "const held = (this.#held ?? []).reverse();",
  ]),
  mutant("once-per-pattern", "a message is sent once for each pattern that it matches", always, [
    "if (link.lastMessage !== number) {",
    "{",
  ]),
  mutant(
    "overtaking",
    "a message that a handler publishes overtakes the message that it handles",
    ({ readers }) => readers.includes("meddles"),
    ["if (this.#isDispatching) this.#nested.push(message);", "if (false);"],
  ),
  mutant("greedy-wildcard", "a final > also matches no token at all", always, [
    "if (node.value !== undefined) into.push(node.value);",
    `if (node.value !== undefined) into.push(node.value);
     if (node.children?.get(">")?.value) into.push(node.children.get(">").value);`,
  ]),
  mutant("undercount", "the drops of one turn count as one", hasSlowReader, [
    "this.#dropped.set(publisher, (this.#dropped.get(publisher) ?? 0) + 1);",
    "this.#dropped.set(publisher, 1);",
  ]),
  mutant("overcount", "a drop is told again with the next", hasSlowReader, [
    "this.#dropped = undefined;",
    "",
  ]),
  mutant("repeated-gap", "every message repeats the losses before it", suffers("kill", "lossy"), [
    "this.#missedBefore = this.missed;",
    "",
  ]),
  mutant(
    "silent-disconnect",
    "a broken link is not told to the subscriptions",
    suffers("kill", "lossy", "isolate"),
    ["if (change.settledAt > after) this.tell(pattern, loss, until);", ""],
    ["if (idleMs === undefined) return;", "return;"],
  ),
  mutant(
    "silent-latecomer",
    "a subscription that resolved without a publisher is not told what it missed",
    suffers("pause", "isolate"),
    ["if (idleMs === undefined) return;", "return;"],
  ),
  mutant(
    "silent-overflow",
    "a publisher does not tell what it has dropped from its queue",
    ({ hasFloods }) => hasFloods,
    ["this.#dropped.set(pattern, (this.#dropped.get(pattern) ?? 0) + 1);", ""],
  ),
  mutant(
    "no-backpressure",
    "a loop that awaits publish overruns a healthy subscriber",
    ({ hasFloods }) => hasFloods,
    ["if (this.#isSlow) return undefined;", "return undefined;"],
  ),
  mutant(
    "slow-reader-blocks",
    "credit is withheld once a subscription has overflowed",
    (plan) => plan.hasFloods && hasSlowReader(plan),
    [
      "if (bytes > 0) link?.send(",
      "if (bytes > 0 && !this.#subscriber.receivers().some(({ missed }) => missed > 0)) link?.send(",
    ],
  ),
  mutant("late-batch", "a batch that is not full waits for a second and a half", always, [
    "this.#turnEnd = new OncePerTurn(clock, () => this.flush());",
    "this.#turnEnd = new OncePerTurn({ soon: (run) => clock.after(this.late ? 1500 : 0, run) }, () => this.flush()); clock.after(500, () => (this.late = true));",
  ]),
  mutant(
    "endless-wait",
    "subscribe waits for a silent publisher without a limit",
    suffers("pause", "isolate"),
    ["source.stopWaitingFor(change.number);", "void source;"],
    ["    this.#applied = 0;\n    this.#isAwaited = false;", "    this.#applied = 0;"],
    ["if (entry === undefined) return this.#leave();", "if (entry === undefined) return;"],
    ["if (!this.#isOffering) return this.#leave();", ""],
  ),
  mutant(
    "handler-escapes",
    "the error of a handler reaches the publisher and the other subscriptions",
    ({ readers }) => readers.includes("throws"),
    ["  #logFailure(error: unknown): void {", "  #logFailure(error: unknown): void { throw error;"],
  ),
  mutant("no-drain", "a node closes without sending its last messages", suffers("deploy"), [
    "    this.#release();\n    this.#isEnding = true;",
    `for (const link of [...this.#links.values()]) link.close("going-away");
     this.#isEnding = true;`,
  ]),
  mutant("ghost-of-crash", "the entries of a node outlast its crash", suffers("kill"), [
    'this.#drop(owner, ">", () => true);',
    'if (reason.name !== "lost") this.#drop(owner, ">", () => true);',
  ]),
  mutant("ghost-of-deploy", "the entries of a node outlast its shutdown", suffers("deploy"), [
    'this.#drop(owner, ">", () => true);',
    'if (reason.name === "lost") this.#drop(owner, ">", () => true);',
  ]),
  mutant("no-snapshot", "a watch gets only the changes that follow it", always, [
    "this.#sendSnapshot(add);",
    "",
  ]),
  mutant("no-leave", "other nodes are not told that an entry was closed", always, [
    'await this.#announce({ kind: "removed", entry });',
    'this.#tellOwnNode({ kind: "removed", entry });',
  ]),
  mutant("false-leave", "every snapshot removes the entries under other patterns", always, [
    "this.#drop(owner, pattern, ({ snapshot })",
    'this.#drop(owner, ">", ({ snapshot })',
  ]),
  mutant("stale-list", "a list does not ask the owners if its pattern is being watched", always, [
    "return this.subscriber.roundTrip();",
    "return readers.size > 1 ? Promise.resolve() : this.subscriber.roundTrip();",
  ]),
  mutant("hasty-track", "the first track resolves before other nodes know of the owner", always, [
    "[this.#set(first), this.#publisher.ready]",
    "[this.#set(first)]",
  ]),
  mutant("lost-update", "a watch takes every update for a repetition", always, [
    "a === b : equalBytes(a.metadata, b.metadata)",
    "a === b : true",
  ]),
  mutant(
    "forgetful-watch",
    "a watch that is behind forgets what it has told its loop",
    ({ readers }) => readers.includes("slow"),
    ["this.#differences.get(id) ?? { told: before, current: after }", "{ told: before }"],
  ),
];
