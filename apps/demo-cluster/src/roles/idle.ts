import type { RoleContext, Work } from "./role.ts";

/**
 * Runs no application code. A seed is only the node that others contact first, and a data node gets all that it needs
 * from the options of `createNode`.
 */
export function idle(_: RoleContext): Work {
  return { close: () => {} };
}
