// Raft and all that runs it. Only `import()` may name this file, so that a node which joins no group never loads it.

export { GroupNode } from "./group-node.ts";
export { GroupHandle } from "./handle/group-handle.ts";
export { JoinedGroup } from "./joined-group.ts";
