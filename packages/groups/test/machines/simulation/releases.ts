import {
  type ApplyContext,
  defineMachine,
  type Group,
  type MachineDefinition,
  Rejection,
} from "@mosaik/groups";
import { DeliberateError } from "@mosaik/simulator";

/**
 * The successors of `first`, of which only the first two are correct:
 *
 * - `reworded` has another text in its rejection, and another order of fields in its result.
 * - `versioned` has a second version with a fee, the command `wire` and the query `version`.
 * - `careless` changes the fee and keeps the version.
 * - `extended` adds a nested field and keeps the version.
 */
export type Release = "first" | "reworded" | "versioned" | "careless" | "extended";

export interface Payment {
  id: string;
  amounts: number[];
}

interface Receipt {
  payment: Payment;
  number: number;
  balance: number;
  terms: typeof terms;
}

export interface Books {
  version: number;
  account: { balance: number };
  /** A second path to the account, which must lead to the same object after a restore. */
  accounts: Set<{ balance: number }>;
  receipts: Map<string, Receipt>;
  /** The ids of the payments that have met the bug. */
  halfDone: string[];
}

/** The parts of the state that a payment returns. The next payment changes the account. */
export interface Paid {
  receipt: Receipt;
  account: Books["account"];
  firstTerms: typeof terms | undefined;
}

/** A small answer, which every payment changes unless it throws. */
export interface Summary {
  payments: number;
  balance: number;
}

/** What all releases have in common. */
type BankMachine = MachineDefinition<
  object,
  { pay(books: Books, payment: Payment, context: ApplyContext): Paid },
  { books(books: Books): Books; summary(books: Books): Summary }
>;

export type Bank = Group<BankMachine>;

/** The names that only the `versioned` release has. */
export type NewBank = Group<
  MachineDefinition<
    object,
    { wire(books: Books, payment: Payment): Paid },
    { version(books: Books): number }
  >
>;

/** True for the payments on which every release throws by accident, after it has changed the books. */
export function meetsBug({ amounts }: Payment): boolean {
  return amounts.some((amount) => amount > 45);
}

/** A constant in the state and in the results. A restored member has a copy of it beside the original. */
const terms = { currency: "EUR" };

/** Defines the bank of a release. It tells `witness` what each payment has returned, or `undefined` if it has thrown. */
export function defineBank(
  release: Release,
  witness: (payment: Payment, paid: Paid | undefined, term: number) => void,
): BankMachine {
  const rules = (fee: number) => ({
    initial: (): Books => {
      const added = release === "extended" && { tips: 0 };
      const account = { balance: 0, ...added };
      return {
        version: 1,
        account,
        accounts: new Set([account]),
        receipts: new Map(),
        halfDone: [],
      };
    },
    apply: {
      pay: (
        { account, accounts, receipts, halfDone }: Books,
        payment: Payment,
        { term }: ApplyContext,
      ): Paid => {
        const change = payment.amounts.reduce((sum, amount) => sum + amount, -fee);
        if (account.balance + change < 0) {
          witness(payment, undefined, term);
          throw new Rejection(`the ${release} release allows no overdraft`);
        }
        if (meetsBug(payment)) {
          halfDone.push(payment.id);
          witness(payment, undefined, term);
          throw new DeliberateError("the receipt cannot be printed");
        }
        for (const same of accounts) same.balance += change;
        const receipt = { payment, number: receipts.size, balance: account.balance, terms };
        receipts.set(payment.id, receipt);
        const firstTerms = receipts.values().next().value?.terms;
        const reordered = { firstTerms, note: undefined, account, receipt };
        const paid = release === "reworded" ? reordered : { receipt, account, firstTerms };
        witness(payment, paid, term);
        return paid;
      },
    },
    query: {
      books: (books: Books) => books,
      summary: ({ receipts, account }: Books) => ({
        payments: receipts.size,
        balance: account.balance,
      }),
    },
  });
  const previous = defineMachine("bank", rules(release === "careless" ? 1 : 0));
  if (release !== "versioned") return previous;
  const migrate = (books: Books): Books => ({ ...books, version: 2 });
  const { initial, apply, query } = rules(2);
  return defineMachine("bank", {
    version: 2,
    previous,
    migrate,
    initial: () => migrate(initial()),
    apply: { ...apply, wire: apply.pay },
    query: { ...query, version: (books: Books) => books.version },
  });
}
