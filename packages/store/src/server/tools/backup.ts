import { peekSnapshot } from "@mosaik/groups/internal";
import type { Head } from "../../engine/head.ts";
import { readChunk } from "../../engine/snapshot.ts";
import { spaceOfMachine } from "../../engine/spaces/machine-names.ts";
import { noPastMoves, type PastMoves } from "../../engine/spaces/move.ts";
import { keyspaceMachine } from "../data-node/data-node.ts";

/** What a snapshot says about the space that it was taken of. */
interface BackedUpSpace extends Pick<Head, "move">, Pick<PastMoves, "lastMoves"> {
  readonly machine: string;
  /** It is `undefined` if the snapshot is of one of the application's own groups. */
  readonly space: string | undefined;
}

/** Checks that a snapshot is complete and undamaged, and describes it. @throws `CORRUPT_DATA` or `INCOMPATIBLE`. */
export async function readBackedUpSpace(file: AsyncIterable<Uint8Array>): Promise<BackedUpSpace> {
  const { head, firstChunk } = await peekSnapshot(file);
  const space = spaceOfMachine(head.machine);
  // The data nodes refuse a state with another signature, and explain why.
  const isKnown =
    space !== undefined && head.signature === keyspaceMachine(space)["~raw"].signature;
  const chunk = isKnown && firstChunk !== undefined ? readChunk(firstChunk) : undefined;
  const { move = null, pastMoves = noPastMoves } = chunk?.kind === "head" ? chunk.head : {};
  return { machine: head.machine, space, move, lastMoves: pastMoves.lastMoves };
}
