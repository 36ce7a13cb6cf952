import { library } from "../../tooling/config/tsup.shared.ts";

const entries = {
  index: "src/index.ts",
  internal: "src/internal.ts",
  tickets: "src/tickets/index.ts",
  tdx: "src/tickets/tdx.ts",
};

export default library(entries, [[entries.index, entries.internal]]);
