import { postgresVersion } from "../../packages/adapters/test/postgres/server.ts";
import type { BenchOptions } from "./options.ts";

export { type Postgres, startPostgres } from "../../packages/adapters/test/postgres/server.ts";

/** True if the PostgreSQL server is installed. Its version is reported to `met`. */
export function hasPostgres(met: BenchOptions["met"]): boolean {
  const version = postgresVersion();
  if (version !== undefined) met(`PostgreSQL ${version}`);
  return version !== undefined;
}
