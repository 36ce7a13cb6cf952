import { library } from "../../tooling/config/tsup.shared.ts";

const entries = {
  index: "src/index.ts",
  internal: "src/internal.ts",
  tickets: "src/tickets/index.ts",
  tdx: "src/tickets/tdx.ts",
};

// tsup leaves out only the peers that have a range, and `pkijs` has none (see tooling/release/README.md).
export default library(entries, [[entries.index, entries.internal]], ["pkijs"]);
