import { library } from "../../tsup.shared.ts";

export default library({
  index: "src/index.ts",
  queue: "src/kinds/queue/index.ts",
  node: "src/disk/node/index.ts",
  memory: "src/disk/memory/index.ts",
});
