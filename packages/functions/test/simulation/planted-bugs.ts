import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "third-casualty",
    bug: "a call goes to a third handler after two have died or fallen silent with it",
    patches: [{ from: "export const casualtiesMax = 2;", to: "export const casualtiesMax = 3;" }],
    violation: /harmed three handlers/,
    seed: 1,
  },
  {
    name: "silent-handlers-given-up",
    bug: "a call fails at its second casualty, although a blocked handler may still answer",
    patches: [
      {
        from: "if (!this.#silent?.size) this.#fail(this.#lostError());",
        to: "this.#fail(this.#lostError());",
      },
    ],
    violation: /not waited for a blocked handler/,
    seed: 1,
  },
  {
    name: "repeat-without-pause",
    bug: "a call is repeated as soon as its connection is lost, so one fault counts twice",
    patches: [{ from: "export const repeatPauseMs = 250;", to: "export const repeatPauseMs = 1;" }],
    violation: /one fault \((crashes|reset)\)/,
    seed: 1,
  },
  {
    name: "close-is-casualty",
    bug: "a handler that closes gracefully counts as a casualty of its calls",
    patches: [{ from: 'return this.onLost("closed");', to: 'return this.onLost("broken");' }],
    violation: /graceful closes and one crash/,
    seed: 1,
  },
  {
    name: "refusal-is-casualty",
    bug: "a handler that refuses a call counts as its casualty",
    patches: [
      {
        from: "this.#refused.set(handler.peer, { reason, entry: handler.entry });",
        to: "this.#refused.set(handler.peer, { reason, entry: handler.entry }); this.#casualties++;",
      },
    ],
    violation: /refusals and one crash/,
    seed: 1,
  },
  {
    name: "deploy-cuts-answers",
    bug: "a closing node gives every streaming call only five seconds",
    patches: [
      {
        from: "calls.filter(({ timeoutMs }) => timeoutMs === Number.POSITIVE_INFINITY)",
        to: "calls",
      },
    ],
    violation: /a deploy has cut/,
    seed: 1,
  },
  {
    name: "shutdown-awaits-endless-calls",
    bug: "a closing node waits for streaming calls that have no deadline",
    patches: [{ from: "this.#isStreaming && closeTimeoutMs < withinMs", to: "false" }],
    violation: /a shutdown has outlasted/,
    seed: 1,
  },
  {
    name: "header-closes-circuit",
    bug: "a caller takes the first item of a stream for a success",
    patches: [
      {
        from: "return this.#output?.push(frame.value) ?? false;",
        to: "this.#countSuccess(handler); return this.#output?.push(frame.value) ?? false;",
      },
    ],
    violation: /a broken handler is not avoided/,
    seed: 1,
  },
  {
    name: "header-hides-failures",
    bug: "a handler takes each item of a stream for a success",
    patches: [
      {
        from: 'send({ kind: "item", value });',
        to: 'send({ kind: "item", value }); this.#health.succeed();',
      },
    ],
    violation: /a broken handler is not reported/,
    seed: 1,
  },
  {
    name: "subscription-never-succeeds",
    bug: "a stream is a success only when it has ended well",
    patches: [
      {
        from: "export const streamSuccessMs = 10_000;",
        to: "export const streamSuccessMs = 3_600_000;",
      },
    ],
    violation: /the handler of healthy subscriptions/,
    seed: 1,
  },
  {
    name: "close-awaits-subscriptions",
    bug: "a function that closes waits for its subscriptions",
    patches: [
      {
        from: 'of this.#running) this.#endSubscription(call, send, "closed");',
        to: "of this.#running) void [call, send];",
      },
    ],
    violation: /still runs .* after its function closed/,
    seed: 1,
  },
  {
    name: "closing-node-keeps-subscriptions",
    bug: "a closing node treats a subscription like any other streaming call",
    patches: [
      { from: "const { subscription } = this.definition;", to: "const subscription = false;" },
    ],
    violation: /still runs .* after its node began to close/,
    seed: 1,
  },
  {
    name: "close-opens-circuit",
    bug: "the close of a subscription counts against its handler",
    patches: [
      {
        from: "if (!this.isSubscription) this.#countFailure(handler);",
        to: "if (true) this.#countFailure(handler);",
      },
    ],
    violation: /a close has counted against a circuit/,
    seed: 1,
  },
  {
    name: "subscriber-awaits-silent-handler",
    bug: "a subscriber stays with a handler that it has taken for lost",
    patches: [
      { from: "isUnsent || isOverdue || call.isSubscription", to: "isUnsent || isOverdue" },
    ],
    violation: /still runs .* after its peer fell silent/,
    seed: 1,
  },
  {
    name: "handler-awaits-silent-subscriber",
    bug: "a handler keeps the subscriptions of a caller that it has taken for lost",
    patches: [{ from: "call.onLost?.();", to: "void call;" }],
    violation: /still runs .* after its peer fell silent/,
    seed: 1,
  },
];
