import { defineConfig } from "tsup";
import { library } from "../../tooling/config/tsup.shared.ts";

const entries = {
  index: "src/index.ts",
  internal: "src/internal.ts",
  node: "src/engine/disk/node/index.ts",
  memory: "src/engine/disk/memory/index.ts",
  machine: "src/machine.ts",
  jobs: "src/jobs/index.ts",
  "event-log": "src/replay/event-log/index.ts",
  views: "src/replay/view/index.ts",
  "threads-node": "src/jobs/thread/node/index.ts",
  "threads-browser": "src/jobs/thread/browser.ts",
};

export default defineConfig({
  ...library(entries),
  // This entry is not exported. In a file of its own, bundlers can leave it and croner out of a page without schedules.
  entry: { ...entries, cron: "src/jobs/schedule/cron.ts" },
  external: ["#threads"], // another module in browsers
});
