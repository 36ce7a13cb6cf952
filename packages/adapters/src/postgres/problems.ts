// The problems that the outbox reports. `mosaik explain` needs an explanation of each.
import { defineProblem, quoteForShell } from "mosaik/internal/adapters";

export const OutboxStalled = defineProblem<{ table: string }>("outbox.stalled", {
  severity: "error",
  title: ({ table }) => `A relay of the outbox ${table} cannot deliver`,
  remedy: "read the error in the log of the node",
  logLevel: "warn", // The rows are safe in the table.
});

export const OutboxRefused = defineProblem<{ table: string; space: string }>("outbox.refused", {
  severity: "error",
  title: ({ table }) => `A relay of the outbox ${table} cannot deliver`,
  remedy: ({ table }) =>
    `give each application its own table, or run mosaik outbox bind --table ${quoteForShell(table)}`,
  logLevel: "warn", // The rows are safe in the table.
});

export const OutboxCopied = defineProblem<{ table: string }>("outbox.copied", {
  severity: "error",
  title: ({ table }) => `A relay of the outbox ${table} cannot deliver`,
  remedy: ({ table }) =>
    `its database is a copy; to use it, run mosaik outbox bind --table ${quoteForShell(table)} --waiting-rows ACTION, where the action is run or discard`,
  logLevel: "warn", // The rows are safe in the table.
});

export const OutboxUnattended = defineProblem<{ table: string }>("outbox.unattended", {
  severity: "error",
  title: ({ table }) => `The outbox ${table} has no relay`,
  remedy: "call outbox.relay(pool) in at least one process",
  logLevel: "warn", // The rows are safe in the table.
});

export const OutboxHeld = defineProblem<{ table: string }>("outbox.held", {
  severity: "warning",
  title: ({ table }) => `The outbox ${table} has rows that cannot be delivered`,
  remedy: "read the column `error` of the table",
});
