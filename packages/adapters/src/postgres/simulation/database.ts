import { decodeHex, decodeUtf8 } from "@mosaik/primitives";
import type { Dice, Process, Simulation } from "@mosaik/simulator";
import { pageLimits } from "../config.ts";
import type { PgConnection, PgPool, RunQuery } from "../index.ts";

interface StoredRow {
  readonly id: string;
  readonly position: number;
  /** The target and the key, if the row has a key. */
  readonly line: string | undefined;
  readonly payload: string;
  attempts: number;
  retryAt: number | undefined;
}

/** An open transaction of the application. */
export interface ModelTransaction {
  readonly run: RunQuery;
  /** Returns false if the database is down, which rolls the transaction back. */
  commit(): boolean;
}

const idPattern = /[0-9a-f-]{36}/g;

/**
 * What the outbox may assume of PostgreSQL: positions rise in the order of the insertions, rows appear when they are
 * committed, and a statement is atomic. Statements and answers can be late or lost, and so can notifications.
 *
 * The model recognises each statement by its comment. The tests with PGlite check the SQL itself.
 */
export class ModelDatabase {
  isDown = false;
  /** Called when a process has been sent some rows. */
  onRead: (process: Process) => void = () => {};
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #number: number;
  readonly #rows = new Map<string, StoredRow>();
  readonly #listeners = new Set<() => void>();
  #lastPosition = 0;
  #lastRead = 0;

  constructor(sim: Simulation, dice: Dice, number: number) {
    this.#sim = sim;
    this.#dice = dice;
    this.#number = number;
  }

  get size(): number {
    return this.#rows.size;
  }

  begin(): ModelTransaction {
    const inserted: StoredRow[] = [];
    return {
      run: async (_sql, [target = "", key = "", payload = ""]) => {
        const position = ++this.#lastPosition;
        const id = `${this.#number}-${position}`.padStart(36, "0");
        const line = key === "" ? undefined : decodeUtf8(decodeHex(`${target}00${key}`));
        inserted.push({ id, position, line, payload, attempts: 0, retryAt: undefined });
      },
      commit: () => {
        if (this.isDown) return false;
        for (const row of inserted) this.#rows.set(row.id, row);
        if (inserted.some(({ position }) => position < this.#lastRead))
          this.#sim.count("lateCommits");
        if (this.#dice.chance(0.9)) for (const listener of this.#listeners) listener();
        return true;
      },
    };
  }

  poolOf(process: Process): PgPool {
    return { idleCount: 0, connect: async () => this.#connect(process) };
  }

  #connect(process: Process): PgConnection {
    let onNotification = (): void => {};
    const notify = (): void => void process.clock.after(1, onNotification);
    return {
      on(event: string, listener: (error: Error) => void) {
        if (event === "notification") onNotification = () => listener(new Error());
      },
      release: () => void this.#listeners.delete(notify),
      query: async (sql) => {
        if (sql.startsWith("LISTEN")) this.#listeners.add(notify);
        const isUnlucky = (chance: number) => this.#sim.isStormy && this.#dice.chance(chance);
        // A statement that is very late still runs, long after its relay has given up.
        await this.#sim.sleep(isUnlucky(0.002) ? 14_000 : this.#dice.between(0, 10));
        const rows = this.isDown ? undefined : this.#execute(sql);
        if (sql.includes("outbox read") && rows?.length) this.onRead(process);
        await new Promise<void>((resolve) => process.clock.after(1, resolve));
        if (rows === undefined || isUnlucky(0.01)) throw new Error("the connection was lost");
        return { rows };
      },
    };
  }

  #execute(sql: string): object[] {
    if (sql.includes("outbox identify")) return [{ place: `database ${this.#number}` }];
    if (sql.includes("outbox read")) return this.#read(sql.includes("position > last_read"));
    if (sql.includes("outbox settle")) for (const part of sql.split(";")) this.#change(part.trim());
    const held = this.#sorted().filter(({ retryAt }) => retryAt !== undefined);
    return [{ rows: `${held.length}`, error: null }];
  }

  #read(hasHighWaterMark: boolean): object[] {
    const all = this.#sorted();
    const from = hasHighWaterMark ? this.#lastRead : 0;
    // The pages are often small, so that keys reach across them.
    const newRows = all
      .filter(({ retryAt, position }) => retryAt === undefined && position > from)
      .slice(0, this.#dice.pick([2, 5, pageLimits.newRows]));
    const dueRows = all
      .filter(({ retryAt }) => retryAt !== undefined && retryAt <= this.#sim.now)
      .sort((one, other) => (one.retryAt ?? 0) - (other.retryAt ?? 0))
      .slice(0, this.#dice.pick([2, pageLimits.heldRows]));
    this.#lastRead = Math.max(this.#lastRead, newRows.at(-1)?.position ?? 0);
    return all
      .filter((row) => newRows.includes(row) || dueRows.includes(row))
      .map(({ id, line, position, payload, attempts, retryAt }) => ({
        id,
        payload,
        ageMs: "0",
        attempts: `${attempts}`,
        state: retryAt === undefined ? "new" : "held",
        previous:
          all.findLast((row) => line !== undefined && row.line === line && row.position < position)
            ?.id ?? null,
      }));
  }

  #change(statement: string): void {
    const rows = (statement.match(idPattern) ?? []).flatMap((id) => this.#rows.get(id) ?? []);
    if (statement.startsWith("DELETE")) {
      for (const { id } of rows) this.#rows.delete(id);
    } else if (statement.includes("attempts = 0")) {
      for (const { line, position } of rows) {
        const later = this.#sorted().filter((row) => row.line === line && row.position > position);
        for (const row of line === undefined ? [] : later.slice(0, pageLimits.heldRows)) {
          if (row.retryAt !== undefined)
            Object.assign(row, { attempts: 0, retryAt: this.#sim.now });
        }
      }
    } else {
      for (const [, id = "", ms] of statement.matchAll(/'(.{36})'::uuid, (\d+)/g)) {
        const row = this.#rows.get(id);
        if (row === undefined) continue;
        row.attempts++;
        row.retryAt = this.#sim.now + Number(ms);
        this.#sim.count("heldRows");
      }
    }
  }

  #sorted(): StoredRow[] {
    return [...this.#rows.values()].sort((one, other) => one.position - other.position);
  }
}
