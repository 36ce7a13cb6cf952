import type { SimPlan } from "./simulation.ts";

/** Kinds of faults that came later than the first regressions: those runs are repeated without them. */
const without = ["clone", "shared-disk", "full-disk", "busy-clients"] as const;

/** Runs that once had a violation, with machines in memory. */
const inMemory: readonly SimPlan[] = [
  // Two of three in-memory members closed while cut off, and the third waited forever.
  { seed: 10_000_981, without },
  // A member whose disk failed while it fetched a snapshot continued as if it were healthy.
  { seed: 10_001_744, without },
  // A voter stopped when it saw its removal, which was then rolled back, and its vote was missed.
  { seed: 20_000_716, without },
  // A member in memory closed before the commands of its former instance had taken effect.
  { seed: 20_001_982, without },
  // Nodes in memory agreed again and again on members that had started anew since.
  { seed: 10_003_596, without },
  // The last member in memory began the group again without the state of its snapshot.
  { seed: 10_005_585, without },
  // Others did not hear that a voter in memory had closed, and waited for it forever.
  { seed: 40_004_622, without },
  // A disk failed twice, and the member showed an older state in between.
  { seed: 60_000_114, without },
  // The leader of another instance confirmed that a member had left, and its state was lost.
  { seed: 60_001_308, without },
  // An observer waited for a term that only a dissolved instance had reached.
  { seed: 70_007_903, without },
  // An observer whose storage failed went back to term 0.
  { seed: 50_000_208, without },
  // A restarted node knew of its group in memory, was cut off, and began another one alone.
  { seed: 80_001_358, without },
  // An observer that had met its duplicate gave its log up, and found no member to join again.
  { seed: 300_418, without: ["busy-clients"] },
  // A node that ran twice got a second vote, and the group lost its majority when one of them ended.
  { seed: 91_000_797, without: ["busy-clients"] },
  // A member whose log was gone waited for every voter, although the group did without it.
  { seed: 91_000_516, without: ["busy-clients"] },
  // On slow disks, members sent each command again and again, and the log grew faster than it was committed.
  { seed: 900_003_036, without: ["busy-clients"] },
  // A member joined again, and a command that it had given up was applied after the next one.
  { seed: 430_003_292 },
  // An observer moved to another instance, and its earlier commands followed after its next ones.
  // Later, observers stopped over the hash of a member that had moved to another instance before them.
  { seed: 430_003_236 },
  // A new member without a log kept the others from continuing a group in memory, also for an operator.
  { seed: 430_000_155 },
  // A node heard its leader, lost it before the first entry, began a second group and was never online.
  { seed: 430_003_840 },
  // A restored member did not know a voter that had joined later, and helped to elect a leader without its entries.
  { seed: 440_008_171 },
  // A node joined one instance after it had greeted members of another, and did not notice that there were two.
  { seed: 32_014_478 },
  // A member continued a group in memory that went on too, and each instance waited for the other to move.
  { seed: 32_014_696 },
  // The only record of a member that got its log late was damaged, which the simulation took for a fault of its storage.
  { seed: 32_019_998 },
  // One of three disks was damaged while another member ran twice: the group may stop, but must stay safe.
  { seed: 34_002_523 },
];

/** Runs that once had a violation. */
export const regressions: readonly SimPlan[] = [
  ...inMemory.map(
    (plan): SimPlan => ({
      ...plan,
      without: [...(plan.without ?? []), "persistent", "wipe-while-away", "kill-majority"],
    }),
  ),
  // The member with the longest log did not count the former voter on its own node as ended.
  { seed: 3_053 },
];
