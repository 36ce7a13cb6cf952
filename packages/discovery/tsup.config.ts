import { library } from "../../tooling/config/tsup.shared.ts";

export default library({
  index: "src/index.ts",
  tickets: "src/tickets/index.ts",
  tdx: "src/tickets/tdx.ts",
});
