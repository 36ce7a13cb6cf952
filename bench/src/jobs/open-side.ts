import type { JobSide, Place } from "./calls.ts";

/** Opens the queue of one side, without loading the libraries of the other. */
export async function openSide(place: Place): Promise<JobSide> {
  return place.side === "ours"
    ? (await import("./sides/ours.ts")).openOurs(place)
    : (await import("./sides/bullmq.ts")).openBullmq(place);
}
