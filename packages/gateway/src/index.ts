export type { Exposed } from "./exposed.ts";
export { createGateway, type Gateway, type GatewayOptions } from "./gateway.ts";
export type { GatewayNode } from "./route.ts";
