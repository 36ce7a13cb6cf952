import type { Clock } from "mosaik/internal/adapters";
import type { Idempotency } from "./idempotency.ts";
import type { Components } from "./json-schema.ts";
import type { GatewayNode } from "./route.ts";

/** What the routes of one gateway share. */
export interface RouteContext {
  readonly node: GatewayNode;
  readonly clock: Clock;
  readonly components: Components;
  readonly idempotency: Idempotency;
}
