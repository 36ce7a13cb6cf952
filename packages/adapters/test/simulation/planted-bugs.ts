import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "gateway-hides-gap",
    bug: "the gateway skips removed events without a gap event",
    patches: [{ from: "yield { kind, json: JSON.stringify(facts), next };", to: "" }],
    violation: /expected the offset/,
    seed: 1,
  },
];

/** Bugs that the models of sessions and of the cache must find. */
export const storeBugs: readonly PlantedBug[] = [
  {
    name: "revives-session",
    bug: "a late save stores a session that was destroyed",
    patches: [
      {
        from: "if (stored === undefined) return undefined;\n      firstRead ??= stored;\n      // As in",
        to: "if (stored === undefined) return text;\n      firstRead ??= stored;\n      // As in",
      },
    ],
    violation: /has brought the login .* back/,
    seed: 1,
  },
];
