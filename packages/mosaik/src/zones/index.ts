/**
 * Zones are private parts of a network, with their own members and services. Describe a zone with
 * {@link defineZone}, and pass `services: { zones: zones() }` to `createNode` to get `node.zones`.
 *
 * @module
 */

export { defineZone, type ZoneDefinition, type ZoneRules } from "./define-zone.ts";
export type { Zone } from "./zone.ts";
export { type ZoneServices, type Zones, zones } from "./zones.ts";
