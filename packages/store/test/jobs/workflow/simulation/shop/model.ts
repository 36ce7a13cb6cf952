// What a shop may expect of its workflows, stated over the books of each order.
import { isSameValue } from "@mosaik/primitives/internal";
import { lossesMax } from "../model.ts";
import type { Books } from "./books.ts";
import { newInvoice } from "./invoices.ts";
import type { Order, Plan } from "./plan.ts";
import { type Numbered, numberOf } from "./shop.ts";

type End = NonNullable<Books["end"]>;

/** All promises that were broken for an order. `isCalm` says that no fault has reached the shop during the order. */
export function* checkOrder(
  order: Order,
  books: Books,
  plan: Plan,
  isCalm: boolean,
): Generator<string> {
  const { end } = books;
  if (end === undefined) return yield "is lost";
  const { state, error } = end.job;
  if (state !== "completed" && state !== "failed" && state !== "cancelled")
    return yield `never ends: it is ${state}, and its last error is ${error}`;
  yield* checkOutcome(order, books, end);
  yield* checkEffects(books, end);
  yield* checkSignals(books, end);
  yield* checkInvoice(end);
  if (isCalm) yield* checkCost(order, books, end, plan);
}

/** The customer, the bank and the carrier decide whether an order is shipped. A deploy has no say. */
function* checkOutcome(order: Order, books: Books, { job, timeline }: End): Generator<string> {
  const isGood =
    order.bank !== "declines" && order.decision === "approval" && order.carrier !== "refuses";
  if (job.state !== "completed") {
    const wasLost = job.losses >= lossesMax;
    if (isGood && !books.isCancelled && !wasLost)
      yield `is ${job.state} for no reason: ${job.error}`;
    return;
  }
  if (!isGood) yield "is completed, although it had to be refused";
  // The handler waits neither for the slower quote nor for the audit.
  for (const name of ["quote:air", "quote:sea", "mail", "audit"]) {
    const { state = "missing", attempts = 0 } = timeline.find((step) => step.name === name) ?? {};
    // A step that has lost a race and thrown gets no further attempt once the handler has returned.
    const isGivenUp = name === "quote:sea" && state === "abandoned" && attempts > 0;
    if (state !== "completed" && !isGivenUp) yield `is completed, but its step ${name} is ${state}`;
  }
}

/** A completed order is paid and shipped once. Of any other order, nothing is left. */
function* checkEffects(books: Books, { job, reserved }: End): Generator<string> {
  const isShipped = job.state === "completed";
  for (const [effect, inverse] of [
    ["charge", "refund"],
    ["ship", "recall"],
    ["insure", "uninsure"],
  ] as const) {
    const [done, undone] = [books.count(effect), books.count(inverse)];
    // The old release insures nothing.
    const isMissing = isShipped && done === 0 && effect !== "insure";
    if (done > 1 || isMissing || undone !== (isShipped ? 0 : done))
      yield `is ${job.state} with ${done} of ${effect} and ${undone} of ${inverse}: ${job.error}`;
  }
  if (reserved !== (isShipped ? 1 : 0)) yield `is ${job.state} with ${reserved} reserved items`;
}

/** Whichever release has marked an invoice as paid, it has changed nothing else. */
function* checkInvoice({ job, invoice, copy }: End): Generator<string> {
  const isPaid = job.state === "completed" || invoice?.isPaid;
  if (!isSameValue(invoice, { ...newInvoice, isPaid }))
    yield `is ${job.state} with the invoice ${JSON.stringify(invoice)}`;
  if (!isSameValue(copy, newInvoice)) yield `has the copy ${JSON.stringify(copy)} of its invoice`;
}

/** An accepted signal is received once or reported, and a parcel has all notes from before the checkout, in order. */
function* checkSignals({ signals }: Books, { job, timeline }: End): Generator<string> {
  const listed = timeline
    .filter(({ kind, result }) => kind === "signal" && result !== undefined)
    .map(({ state, result }) => ({ state, number: numberOf(result as Numbered) })); // all signals have such values
  const { notes = [], approval } = job.result ?? {};
  const checkout = signals.findIndex(({ name }) => name === "checkout");
  for (const [number, { name, answer }] of signals.entries()) {
    const states = listed.filter((one) => one.number === number).map(({ state }) => state);
    const signal = `the ${answer} signal ${number} (${name})`;
    if (answer === "accepted" && states.length === 0) yield `has lost ${signal}`;
    if (states.length > (answer === "refused" ? 0 : 1)) yield `lists ${signal} as ${states}`;
    if (job.state !== "completed") continue;
    const isUsed = notes.includes(number) || number === approval;
    if (isUsed && states[0] !== "completed") yield `has used ${signal}, but lists it as ${states}`;
    if (!isUsed && answer === "accepted" && number < checkout)
      yield `was shipped without ${signal}`;
  }
  // A call that has failed may take effect at any time.
  const certain = notes.filter((number) => signals[number]?.answer === "accepted");
  if (certain.some((number, at) => number <= (certain[at - 1] ?? -1)))
    yield `has the notes ${notes}`;
}

/** Graceful shutdowns and declined jobs repeat no step, and cost no attempt. */
function* checkCost(
  { bank }: Order,
  { executions, isCancelled }: Books,
  { job }: End,
  plan: Plan,
): Generator<string> {
  // A cancellation interrupts a step, which then runs again in order to be undone.
  if (isCancelled) return;
  const calls = Map.groupBy(executions, ({ name, attempt }) => `attempt ${attempt} of ${name}`);
  for (const [call, { length }] of calls) {
    // A postponed attempt is not counted, so the next one has the same number.
    const planned = bank === "busy" && call === "attempt 1 of charge" ? 2 : 1;
    if (length !== planned) yield `has run ${call} ${length} times`;
  }
  // The handler itself throws in one bad release, and when an outage makes its wait for a lock time out.
  const hasBadHandler = plan.flaw === "handler-throws" && plan.deploys.includes("bad");
  const mayThrow = hasBadHandler || plan.orders.some(({ carrier }) => carrier === "outage");
  if (job.losses > 0 || (job.state === "completed" && job.attempt > 1 && !mayThrow))
    yield `has had ${job.attempt} attempts and ${job.losses} losses`;
}
