import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of state machines must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unchecked-replay",
    bug: "a member starts although its stored commands now give other results",
    patches: [{ from: "results.hash !== this.#results.hash &&", to: "false &&" }],
    violation: /runs although it has rewritten/,
    needs: ({ deploys }) => deploys === "careless",
    seed: 7,
  },
  {
    name: "hashed-rejection",
    bug: "the text of a rejection counts as a result, so a release that rewords it is stopped",
    patches: [
      { from: "this.#hash.number(this.versions?.switchedTo ?? 0);", to: "this.#hash.bytes(body);" },
    ],
    violation: /a false alarm/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 4,
  },
  {
    name: "hashed-field-order",
    bug: "the order of a result's fields counts, so a release that changes it is stopped",
    patches: [
      { from: "return id === superjsonCodec.id || id === jsonCodec.id;", to: "return false;" },
    ],
    violation: /a false alarm/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 2,
  },
  {
    name: "refused-failure",
    bug: "a handler that throws after changing the state counts as a refusal",
    patches: [
      {
        from: 'return { kind: "failed", reason: thrownReason };',
        to: "return rejected(thrownReason);",
      },
    ],
    violation: /REJECTED instead of HANDLER_FAILED/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 2,
  },
  {
    name: "unchosen-storage",
    bug: "a node without a storage joins as a member in memory",
    patches: [
      { from: "if (chosen !== undefined) return { storage,", to: "if (true) return { storage," },
    ],
    violation: /has become a member/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 2,
  },
  {
    name: "early-leader",
    bug: "a leader begins its work before it has applied what earlier leaders acknowledged",
    patches: [
      { from: 'if (role !== "leader" || !knowsCommits ||', to: 'if (role !== "leader" ||' },
    ],
    violation: /of earlier terms/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 32,
  },
  {
    name: "overlapping-lead",
    bug: "`lead` does not wait for a run whose leadership has ended",
    patches: [
      {
        from: "await leadTerm(init, throws, signal);",
        to: "await Promise.race([leadTerm(init, throws, signal), group.when.isFollower()]);",
      },
    ],
    violation: /two runs/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 2,
  },
  {
    name: "stubborn-leader",
    bug: "a leader whose work keeps failing never hands over",
    patches: [{ from: "if (givesWay) {", to: "if (false) {" }],
    violation: /has given way/,
    needs: ({ succession }) => succession === "normal",
    seed: 8,
  },
  {
    name: "hasty-leader",
    bug: "a leader hands over after three throws, however short the outage",
    patches: [{ from: "return hasLasted && this.#throws", to: "return this.#throws" }],
    violation: /too early/,
    needs: ({ succession }) => succession === "normal",
    seed: 8,
  },
  {
    name: "unfair-turns",
    bug: "two failing leaders pass the lead between them",
    patches: [
      {
        from: "[...able.filter(isAfterLeader), ...able.filter((member) => !isAfterLeader(member))]",
        to: "able",
      },
    ],
    violation: /its turn/,
    needs: ({ succession }) => succession === "normal",
    seed: 8,
  },
  {
    name: "reluctant-successor",
    bug: "a closing leader takes no notice of reluctance",
    patches: [{ from: "return normal?.[0] ?? first;", to: "return first;" }],
    violation: /reluctant member was chosen/,
    needs: ({ succession }) => succession === "reluctant",
    seed: 6,
  },
  {
    name: "lasting-reluctance",
    bug: "a reluctant leader never hands over",
    patches: [{ from: "if (this.#init.isReluctant) this.#reviewAfter(0);", to: "" }],
    violation: /a normal voter leads/,
    needs: ({ succession }) => succession === "reluctant",
    seed: 6,
  },
  {
    name: "repeating-watch",
    bug: "a watch yields an answer that has not changed",
    patches: [{ from: "!this.#answer?.equals(live)", to: "true" }],
    violation: /watches .* after/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 2,
  },
  {
    name: "shared-answer",
    bug: "the watches of one query get the same object",
    patches: [{ from: "this.#isTree ? copyTree(this.#value)", to: "this.#isTree ? this.#value" }],
    violation: /reads a balance/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 2,
  },
  {
    name: "lossy-watch",
    bug: "a watch misses what was applied while its reader was busy",
    patches: [
      {
        from: "await changed(answer);",
        to: "await changed((await ask(query, signal)).value);",
      },
    ],
    violation: /latest answer/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 34,
  },
  {
    name: "empty-first-read",
    bug: "a member without stored state answers before it has caught up",
    patches: [{ from: "this.#isReadable = hasStoredState ||", to: "this.#isReadable = true ||" }],
    violation: /first reads/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 2,
  },
  {
    name: "kept-refusal",
    bug: "a command that was refused during a rollout is sent after the switch",
    patches: [
      {
        from: "&& this.#member.version.isKnown) return send();",
        to: `&& this.#member.version.isKnown) try { return send(); } catch (error) {
          condition(this.#status, (now) => now.machineVersion === 2).then(send).catch(ignore);
          throw error;
        }`,
      },
    ],
    violation: /the refused payment/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 46,
  },
  {
    name: "unchecked-fields",
    bug: "members do not compare the fields of their machines",
    patches: [{ from: "if (parts.length === 0) continue;", to: "continue;" }],
    violation: /with an added field/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 4,
  },
];
