import type { Machine, Process, Simulation } from "@mosaik/simulator";
import { type Books, meetsBug, type Paid, type Payment } from "./releases.ts";

interface PaymentRecord {
  readonly sent: string;
  readonly meetsBug: boolean;
  /** Everything that `apply` has returned for it, in any process. */
  readonly results: Set<string>;
  acknowledged?: { readonly result: string; readonly receipt: string };
  /** The machine that has acknowledged it, once that machine must remember the result through a restart. */
  keeper?: Machine | undefined;
}

const show = (value: unknown): string => JSON.stringify(value) ?? "a rejection";
const showPaid = (paid: Paid | undefined): string =>
  show(paid && [paid.receipt, paid.account, paid.firstTerms]);

/**
 * Knows what every process has computed for every payment, and so whether there is a difference to report.
 *
 * 1. `apply` gets the command as it was sent, and the caller gets what `apply` returned.
 * 2. No member runs after it has computed another result for a payment that it had to remember.
 * 3. An acknowledged receipt is in all books in the end, unless members have computed different results for it. The
 *    workload checks that books which still differ are reported.
 * 4. Nothing is refused, halted or reported unless some payment has had two results.
 * 5. A command that was refused during a rollout is never applied.
 * 6. A caller gets `HANDLER_FAILED` if its handler has thrown after changing the state, and `REJECTED` only if it has not.
 * 7. A process reports a failing command only if it has run it.
 */
export class BankModel {
  /** Whether the operator has done something after which a payment may be applied with two sets of rules. */
  mayDiffer = false;
  readonly #sim: Simulation;
  readonly #payments = new Map<string, PaymentRecord>();
  readonly #joined = new Set<Process>();
  readonly #rewrites = new Map<Process, string>();
  readonly #haveMetBug = new Set<Process>();
  readonly #refused = new Set<string>();
  #hasDiffered = false;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  get hasDiffered(): boolean {
    return this.#hasDiffered;
  }

  sent(payment: Payment): void {
    this.#payments.set(payment.id, {
      sent: show(payment),
      meetsBug: meetsBug(payment),
      results: new Set(),
    });
  }

  applied(process: Process, payment: Payment, paid: Paid | undefined): void {
    const record = this.#payments.get(payment.id);
    if (record?.sent !== show(payment))
      return this.#sim.violation(`nobody has sent ${show(payment)}`);
    if (record.meetsBug) this.#haveMetBug.add(process);
    const { results, keeper, acknowledged } = record;
    if (results.add(showPaid(paid)).size === 1) return;
    this.#hasDiffered = true;
    if (!this.mayDiffer) this.#sim.violation(`a payment has two results: ${[...results]}`);
    if (keeper === process.machine && acknowledged?.result !== showPaid(paid))
      this.#rewrites.set(process, payment.id);
  }

  acknowledged(id: string, paid: Paid | undefined): void {
    const record = this.#payments.get(id);
    if (!record?.results.has(showPaid(paid)))
      return this.#sim.violation(`a caller got ${showPaid(paid)}, which apply never returned`);
    record.acknowledged = { result: showPaid(paid), receipt: show(paid?.receipt) };
    this.#sim.count(paid ? "payments" : "rejections");
  }

  /** Checks the code with which a payment has failed. */
  failed(id: string, code: string): void {
    const expected = this.#payments.get(id)?.meetsBug ? "HANDLER_FAILED" : "REJECTED";
    if (code !== expected) this.#sim.violation(`a caller got ${code} instead of ${expected}`);
    if (code === "HANDLER_FAILED") this.#sim.count("failedCommands");
  }

  reportsFailure(process: Process): void {
    if (!this.#haveMetBug.has(process))
      this.#sim.violation(`${process.machine.name} reports a failure that it has not seen`);
  }

  refused(id: string): void {
    this.#refused.add(id);
    this.#sim.count("earlyCommands");
  }

  mustRemember(machine: Machine, ids: readonly string[]): void {
    for (const id of ids) {
      const record = this.#payments.get(id);
      if (record) record.keeper = machine;
    }
  }

  /** A member that the majority has contradicted gives up its results, so that it can be rolled back. */
  mayForget(machine: Machine): void {
    for (const record of this.#payments.values())
      if (record.keeper === machine) record.keeper = undefined;
  }

  joined(process: Process): void {
    this.#joined.add(process);
  }

  alarmed({ machine }: Process, what: string): void {
    this.#sim.trace(`${machine.name}: ${what}`);
    if (!this.#hasDiffered) this.#sim.violation(`a false alarm of ${machine.name}: ${what}`);
  }

  /** Checks books that were read after the last acknowledgement. */
  audit({ receipts, halfDone }: Books): void {
    for (const [id, { acknowledged, results, meetsBug }] of this.#payments) {
      const times = halfDone.filter((other) => other === id).length;
      if (acknowledged && times !== Number(meetsBug))
        this.#sim.violation(`the payment ${id} was half done ${times} times`);
      const found = show(receipts.get(id));
      if (acknowledged === undefined || acknowledged.receipt === found) continue;
      if (results.size > 1) this.#sim.count("disputedReceipts");
      else this.#sim.violation(`the receipt ${acknowledged.receipt} has become ${found}`);
    }
  }

  *check(): Generator<string> {
    for (const id of this.#refused)
      if (this.#payments.get(id)?.results.size) yield `the refused payment ${id} was applied`;
    for (const [process, id] of this.#rewrites)
      if (this.#joined.has(process))
        yield `${process.machine.name} runs although it has rewritten the payment ${id}`;
  }
}
