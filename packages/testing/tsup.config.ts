import { library } from "../../tooling/config/tsup.shared.ts";

export default library({
  index: "src/index.ts",
  scenario: "src/scenario-suite.ts",
  processes: "src/node/index.ts",
  guard: "src/node/guard.ts",
});
