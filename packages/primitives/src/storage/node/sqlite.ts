import type { DatabaseSync } from "node:sqlite";

/** Loads SQLite when it is needed, without the warning of Node.js 22 that it is experimental. */
export function loadSqlite(): typeof import("node:sqlite") {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return process.getBuiltinModule("node:sqlite");
  } finally {
    process.emitWarning = emitWarning;
  }
}

/**
 * Runs statements that are separated by semicolons. Use it instead of `database.exec()`, whose errors have no
 * `errcode` in Deno 2.9.6, so that a locked or damaged database cannot be told from a failed disk.
 */
export function executeSql(database: DatabaseSync, statements: string): void {
  for (const statement of statements.split(";")) database.prepare(statement).all();
}
