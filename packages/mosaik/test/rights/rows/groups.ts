import { defineMachine, GroupKey, type GroupPolicy } from "@mosaik/groups";
import { groupIdentity } from "../../../../groups/src/group-key.ts";
import { encodeFrame } from "../../../../groups/src/peers/frames.ts";
import type { InstanceId } from "../../../../groups/src/raft/membership.ts";
import { bondByHand } from "../../../../groups/test/hand-made-bond.ts";
import { insiders, type Scene } from "../scene.ts";
import type { Row } from "../table.ts";

/** Every visitor knows this key. Only the rules of the owner's definition stand in its way. */
const key = GroupKey.of(new Uint8Array(16).fill(1));

function counter(allow?: GroupPolicy) {
  return defineMachine("counter", {
    ...(allow && { allow }),
    initial: () => ({ total: 0 }),
    apply: { increment: (state) => ++state.total },
  });
}

async function startGroup(scene: Scene, allow: GroupPolicy) {
  const owner = await scene.start();
  const group = await owner.groups.join(counter(allow), { key, storage: "memory" });
  await group.when.online();
  return { owner, group };
}

const observing = { key, participation: "observer" } as const;

export const rows: readonly Row[] = [
  {
    way: "reads the state of a group",
    protocols: ["groups"],
    needs: "insiders",
    async setUp(scene) {
      const { group } = await startGroup(scene, { read: insiders });
      return async ({ groups }) => {
        const copy = await groups.join(counter(), observing);
        return async () => {
          await group.execute("increment");
          const { committed } = group.status.value;
          return scene.comesTrue(() => copy.status.value.applied >= committed);
        };
      };
    },
  },
  {
    way: "sends a command to a group",
    protocols: ["groups"],
    needs: "insiders",
    async setUp(scene) {
      await startGroup(scene, { write: insiders });
      return async ({ groups }) => {
        const copy = await groups.join(counter(), observing);
        return async () => (await copy.execute("increment")) > 0;
      };
    },
  },
  {
    way: "sends the messages of a leader to a group",
    protocols: ["groups"],
    needs: "insiders",
    needsCatalog: true,
    async setUp(scene) {
      const { owner, group } = await startGroup(scene, { write: insiders });
      const machine = counter()["~raw"];
      const identity = groupIdentity({ key, name: machine.name });
      return ({ raw }) =>
        async () => {
          const { instance, term: before } = group.status.value;
          const term = before + 1_000;
          const envelope = { instance: instance as InstanceId, term };
          const message = { kind: "heartbeat", ...envelope, commit: 0, round: 1 } as const;
          // A peer that may only read gets a bond as an observer, and must not be obeyed over it.
          for (const memberKind of ["observer", "data"] as const) {
            const bond = await bondByHand(raw, owner.peer, { identity, machine, memberKind });
            bond.link.sendData(encodeFrame({ kind: "raft", message }));
            await scene.world.sleep(100);
            bond.link.close();
          }
          return group.status.value.term >= term;
        };
    },
  },
];
