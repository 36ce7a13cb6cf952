import { library } from "../../tooling/config/tsup.shared.ts";

const entries = {
  index: "src/index.ts",
  internal: "src/internal.ts",
  memory: "src/storage/memory/index.ts",
  node: "src/node.ts",
};

export default library(entries, [[entries.index, entries.internal, entries.memory]]);
