// Raft and all that runs it. Only `import()` may name this file, so that a node which joins no group never loads it.
export { GroupHandle } from "./group-handle.ts";
export { GroupNode } from "./group-node.ts";
export { JoinedGroup } from "./joined-group.ts";
