export { defineZone, type ZoneDefinition, type ZoneRules } from "./define-zone.ts";
export { Zone } from "./zone.ts";
export { type ZoneServices, Zones, zones } from "./zones.ts";
