// A node of `pnpm soak names`. The host and the guest stay, and answer each message with their memory.
import { createNode } from "mosaik";
import { measureMemory } from "./plateau.ts";
import { repeat } from "./processes.ts";
import { greet, hostRooms, visitRoom } from "./rooms.ts";

const { role, access, roomsPerMinute } = JSON.parse(process.argv[2] ?? "");
process.on("disconnect", () => process.exit(0));
const node = await createNode(access);
const counts = { rooms: 0, failures: 0 };
process.on("message", () => process.send?.({ ...measureMemory(), ...counts }));

if (role === "host") await hostRooms(node);
if (role === "guest") {
  // Each lane has three seconds for a room, so that the time to find new offers does not set the pace.
  const lanes = Math.ceil(roomsPerMinute / 20);
  const visit = async (): Promise<void> => {
    await visitRoom(node);
    counts.rooms++;
  };
  for (let lane = 0; lane < lanes; lane++)
    setTimeout(() => repeat(roomsPerMinute / lanes, counts, visit), (3_000 * lane) / lanes);
}
if (role === "victim") {
  await greet(node);
  await visitRoom(node, () => process.kill(process.pid, "SIGKILL"));
}
process.send?.(node.invite());
