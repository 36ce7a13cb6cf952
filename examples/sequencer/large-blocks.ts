// Blocks that do not fit into one command: see docs/guides/group-data.md.
import { defineMachine, type Group, Rejection } from "mosaik";

type Part = { height: number; index: number; count: number; bytes: Uint8Array };

export const LargeBlocks = defineMachine("large-blocks", {
  initial: () => ({ height: 0, latest: [] as Uint8Array[], draft: [] as Uint8Array[] }),
  apply: {
    addPart(state, { height, index, count, bytes }: Part) {
      if (height !== state.height + 1 || (index > 0 && index !== state.draft.length))
        throw new Rejection("the part does not continue the chain");
      if (index === 0) state.draft = []; // an interrupted leader may have left some parts
      state.draft.push(bytes);
      if (state.draft.length < count) return;
      state.height = height;
      state.latest = state.draft;
      state.draft = [];
    },
  },
  query: { latest: ({ height, latest }) => ({ height, parts: latest }) },
});

const partBytes = 256 * 1_024;

/** Commits a block of any size. Call it from the function of `lead`, for one block at a time. */
export async function commit(group: Group<typeof LargeBlocks>, height: number, block: Uint8Array) {
  const count = Math.max(1, Math.ceil(block.length / partBytes));
  for (let index = 0; index < count; index++) {
    const bytes = block.slice(index * partBytes, (index + 1) * partBytes);
    await group.execute("addPart", { height, index, count, bytes });
  }
}
