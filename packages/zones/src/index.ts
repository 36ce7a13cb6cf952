/**
 * Zones are private parts of a network. A zone says which nodes may use its streams and functions,
 * and encrypts its streams with keys that only the members have.
 *
 * Add the {@link zones} service to a node, describe a zone with {@link defineZone}, and join it
 * with {@link Zones.join}. The {@link Zone} that you get produces, consumes, serves and calls
 * within the zone.
 *
 * @module
 */
export { defineZone, type ZoneDefinition, type ZoneRules } from "./define-zone.ts";
export { Zone } from "./zone.ts";
export { type ZoneServices, Zones, zones } from "./zones.ts";
