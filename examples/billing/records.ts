// Each change of an invoice commits together with its jobs and signals, and does nothing if it is repeated.
import type pg from "pg";
import { Invoices, Paid, Webhooks } from "./definitions.ts";
import { outbox, pool, transaction } from "./service.ts";

interface InvoiceRow {
  readonly id: string;
  readonly customer: string;
  readonly cents: number;
  readonly status: "open" | "paid" | "failed";
  readonly payment: string | null;
}

export async function findInvoice(id: string): Promise<InvoiceRow | undefined> {
  return (await pool.query("SELECT * FROM invoices WHERE id = $1", [id])).rows[0];
}

export function createInvoice(id: string, customer: string, cents: number) {
  return transaction(async (tx) => {
    const sql = "INSERT INTO invoices VALUES ($1, $2, $3) ON CONFLICT DO NOTHING";
    const isNew = await change(tx, sql, [id, customer, cents]);
    if (isNew) await outbox.add(tx, Invoices, { customer, cents }, { id });
  });
}

export function markPaid(id: string, payment: string) {
  return transaction(async (tx) => {
    const sql =
      "UPDATE invoices SET status = 'paid', payment = $2 WHERE id = $1 AND payment IS NULL";
    const isNew = await change(tx, sql, [id, payment]);
    if (isNew) await outbox.signal(tx, Invoices, id, Paid, { payment });
  });
}

export function markFailed(id: string) {
  const sql = "UPDATE invoices SET status = 'failed' WHERE id = $1 AND status = 'open'";
  return transaction((tx) => change(tx, sql, [id]));
}

/** Runs a statement. If that has changed an invoice, it adds a webhook and returns true. */
async function change(tx: pg.PoolClient, sql: string, values: unknown[]): Promise<boolean> {
  const { rows } = await tx.query<InvoiceRow>(`${sql} RETURNING *`, values);
  for (const { id, customer, status } of rows)
    await outbox.add(tx, Webhooks, { customer, invoice: id, status }, { key: customer });
  return rows.length > 0;
}
