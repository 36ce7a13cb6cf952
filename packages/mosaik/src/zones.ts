export {
  defineZone,
  Zone,
  type ZoneDefinition,
  type ZoneRules,
  type ZoneServices,
  Zones,
  zones,
} from "@mosaik/zones";
