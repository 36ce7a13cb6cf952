import { library } from "../../tooling/config/tsup.shared.ts";

export default library({
  index: "src/index.ts",
  memory: "src/storage/memory/index.ts",
  node: "src/storage/node/file-storage.ts",
});
