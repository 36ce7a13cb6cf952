import { StepDownAction } from "@mosaik/groups/internal";
import { effect, useSignal } from "@preact/signals";
import type { ObservedGroup, ObservedMember } from "mosaik/internal";
import { nameIn, peerOfMember } from "../model/identity.ts";
import { NodeActionButton } from "../parts/node-action-button.tsx";
import { view } from "../shell/app.ts";
import { whyNotActOnGroup } from "../shell/nodes.ts";

/** How long the page waits for the election that follows a transfer, ms. */
const electionMs = 10_000;

/** Asks the leader of a group to hand over, and reports who leads afterwards. */
export function TransferLeadership({ group }: { readonly group: ObservedGroup }) {
  const { leader } = group;
  const { snapshot } = view.value;
  const chosen = useSignal("");
  const candidates = group.members.filter((member) => canTakeOver(member, group));
  // The chosen member may have become the leader or have died, and is then no longer in the list.
  const target = candidates.find(({ id }) => id === chosen.value);
  const successor = target === undefined ? "another voter" : nameIn(snapshot, target.peer);
  const whyNot = (): string | undefined => {
    if (leader === undefined) return "The group has no leader. It elects one once most voters run.";
    const whyAlone = "No other voter can lead at the moment. Start one first.";
    return whyNotActOnGroup(leader, group) ?? (candidates.length === 0 ? whyAlone : undefined);
  };
  return (
    <NodeActionButton
      peer={leader ?? ""}
      action={StepDownAction}
      input={() => ({ group: group.id, ...(target && { to: target.id }) })}
      label="Transfer leadership"
      question={`${nameIn(snapshot, leader ?? "")} will hand this group over to ${successor}. Commands wait until the new leader is elected.`}
      disabledBecause={whyNot()}
      describe={({ to }) => outcomeOf(group, peerOfMember(to))}
    >
      <label>
        To{" "}
        <select
          value={target?.id ?? ""}
          onChange={(event) => {
            chosen.value = event.currentTarget.value;
          }}
        >
          <option value="">any other voter</option>
          {candidates.map(({ id, peer }) => (
            <option key={id} value={id}>
              {nameIn(snapshot, peer)}
            </option>
          ))}
        </select>
      </label>
    </NodeActionButton>
  );
}

function canTakeOver({ peer, voting, bonded, own }: ObservedMember, group: ObservedGroup): boolean {
  const isRunning =
    bonded && !group.missing.includes(peer) && (own?.state ?? "running") === "running";
  return voting && isRunning && peer !== group.leader && own?.preference !== "reluctant";
}

/** A leader only answers that it has begun to hand over, so the outcome is taken from the members' next reports. */
async function outcomeOf(before: ObservedGroup, wanted: string): Promise<string> {
  const current = () => view.value.groups.find(({ id }) => id === before.id);
  const { promise: isElected, resolve } = Promise.withResolvers<boolean>();
  const timer = setTimeout(() => resolve(false), electionMs);
  const stop = effect(() => {
    const now = current();
    if (now?.leader !== undefined && now.best.term > before.best.term) resolve(true);
  });
  const hasElected = await isElected;
  clearTimeout(timer);
  stop();
  const { leader, best } = current() ?? {};
  const name = (peer: string): string => nameIn(view.value.snapshot, peer);
  if (hasElected && leader === wanted) return `${name(wanted)} took over in term ${best?.term}.`;
  const state = leader === undefined ? "No leader is known" : `${name(leader)} leads`;
  throw new Error(`${name(wanted)} was asked, but has not taken over. ${state}.`);
}
