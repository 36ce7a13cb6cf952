import { library } from "../../tooling/config/tsup.shared.ts";

export default library({
  index: "src/index.ts",
  topics: "src/topics/index.ts",
});
