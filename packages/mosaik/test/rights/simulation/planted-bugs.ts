import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "late-renewal",
    bug: "a rule is asked again only when its answer is about to be forgotten",
    patches: [
      { from: "everyMs: 15_000,\n  /** The shortest", to: "everyMs: 24_000,\n  /** The shortest" },
    ],
    violation: /kept its access after a rule's no/,
    seed: 3,
  },
  {
    name: "failed-renewal-refuses",
    bug: "an error of a renewal ends the peer's access",
    patches: [{ from: 'return isAsynchronous && latest.kind === "renewal"', to: "return false" }],
    violation: /interrupted by a renewal/,
    seed: 1,
  },
  {
    name: "errors-never-end-a-yes",
    bug: "a rule that refuses by throwing never removes a peer",
    patches: [{ from: ">= renewals.errorsMs", to: "< 0" }],
    violation: /five minutes of errors/,
    seed: 4,
    needs: ({ hasLongOutages }) => hasLongOutages,
  },
  {
    name: "outage-ends-a-yes",
    bug: "timeouts and retryable errors count as refusals",
    patches: [{ from: "if (isOutage(error)) return;", to: "" }],
    violation: /interrupted by a renewal/,
    seed: 4,
    needs: ({ hasLongOutages }) => hasLongOutages,
  },
  {
    name: "errors-dissolve-a-cluster",
    bug: "five minutes of errors also end a yes with a distant `until`",
    patches: [{ from: "if (until !== Number.POSITIVE_INFINITY) return false;", to: "" }],
    violation: /interrupted by a renewal/,
    seed: 4,
    needs: ({ hasLongOutages }) => hasLongOutages,
  },
  {
    name: "new-link-on-old-answer",
    bug: "a new link relies on an answer of any age",
    patches: [{ from: "<= renewals.newLinkMs", to: ">= 0" }],
    violation: /older than a minute/,
    seed: 1,
  },
  {
    name: "offers-cause-first-question",
    bug: "a peer that changes its offers while a rule fails loses its access",
    patches: [{ from: "!differsOnlyInOffers(question, standing.question)", to: "true" }],
    violation: /interrupted by a renewal/,
    seed: 1,
  },
  {
    name: "offers-postpone-renewal",
    bug: "a change of offers counts as a renewal, although the rule is not asked",
    patches: [
      {
        from: "const standing = known ?? this.#add(question, latest);",
        to: `const standing = known ?? this.#add(question, latest);
          if (kind === "renewal" && hasChanged(question, standing.question))
            return Object.assign(standing, { question, latest }).answer;`,
      },
    ],
    violation: /kept its access after a rule's no/,
    seed: 1,
    needs: ({ offers }) => offers.everyMs < 15_000,
  },
];
