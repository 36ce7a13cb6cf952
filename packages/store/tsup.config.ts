import { library } from "../../tooling/config/tsup.shared.ts";

export default library({
  index: "src/index.ts",
  node: "src/disk/node/index.ts",
  memory: "src/disk/memory/index.ts",
  jobs: "src/jobs/index.ts",
  history: "src/history/index.ts",
  "history-node": "src/history/node.ts",
});
