/**
 * A transactional outbox for PostgreSQL. With {@link createOutbox}, a job or an event exists if, and
 * only if, your own transaction has committed. It works with `pg`, Postgres.js, Drizzle, Kysely,
 * knex, TypeORM, Prisma and PGlite, and depends on none of them.
 *
 * @module
 */

export type { PGliteDatabase, PgConnection, PgPool, RelayDatabase } from "./connection.ts";
export type { Queryable, RunQuery } from "./drivers.ts";
export { createOutbox, type Outbox, type OutboxNode, type OutboxOptions } from "./outbox.ts";
export type { BindOptions, BindResult } from "./ownership.ts";
export type { OutboxRelay, RelayOptions } from "./relay.ts";
export { outboxSql } from "./table.ts";
