import { defineMachine, type MachineDefinition, Rejection } from "@mosaik/groups";

/** `reworded` and `versioned` are correct successors of `first`. `careless` changes the fee and keeps the version. */
export type Release = "first" | "reworded" | "versioned" | "careless";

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
}

/** The parts of the state that a payment returns. The next payment changes the account. */
export interface Paid {
  receipt: Receipt;
  account: Books["account"];
  firstTerms: typeof terms | undefined;
}

/** What all releases have in common. */
export type BankMachine = MachineDefinition<
  object,
  { pay(books: Books, payment: Payment): Paid },
  { books(books: Books): Books }
>;

/** A constant in the state and in the results. A restored member has a copy of it beside the original. */
const terms = { currency: "EUR" };

/** Defines the bank of a release. It tells `witness` what each payment has returned, or `undefined` for a rejection. */
export function defineBank(
  release: Release,
  witness: (payment: Payment, paid: Paid | undefined) => void,
): BankMachine {
  const rules = (fee: number) => ({
    initial: (): Books => {
      const account = { balance: 0 };
      return { version: 1, account, accounts: new Set([account]), receipts: new Map() };
    },
    apply: {
      pay: ({ account, accounts, receipts }: Books, payment: Payment): Paid => {
        const change = payment.amounts.reduce((sum, amount) => sum + amount, -fee);
        if (account.balance + change < 0) {
          witness(payment, undefined);
          throw new Rejection(`the ${release} release allows no overdraft`);
        }
        for (const same of accounts) same.balance += change;
        const receipt = { payment, number: receipts.size, balance: account.balance, terms };
        receipts.set(payment.id, receipt);
        const paid = { receipt, account, firstTerms: receipts.values().next().value?.terms };
        witness(payment, paid);
        return paid;
      },
    },
    query: { books: (books: Books) => books },
  });
  const previous = defineMachine("bank", rules(release === "careless" ? 1 : 0));
  if (release !== "versioned") return previous;
  const migrate = (books: Books): Books => ({ ...books, version: 2 });
  return defineMachine("bank", { ...rules(2), version: 2, previous, migrate });
}
