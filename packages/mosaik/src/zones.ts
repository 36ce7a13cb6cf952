/**
 * Zones are private parts of a network, with their own members and services. Describe a zone with
 * {@link defineZone}, and pass `services: { zones: zones() }` to `createNode` to get `node.zones`.
 *
 * @module
 */

export {
  defineZone,
  Zone,
  type ZoneDefinition,
  type ZoneRules,
  type ZoneServices,
  Zones,
  zones,
} from "@mosaik/zones";
