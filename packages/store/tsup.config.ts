import { defineConfig } from "tsup";
import { library } from "../../tooling/config/tsup.shared.ts";

const entries = {
  index: "src/index.ts",
  node: "src/disk/node/index.ts",
  memory: "src/disk/memory/index.ts",
  machine: "src/machine.ts",
  jobs: "src/jobs/index.ts",
  "event-log": "src/event-log/index.ts",
  outbox: "src/outbox/index.ts",
  views: "src/view/index.ts",
  tools: "src/tools/index.ts",
  "threads-node": "src/jobs/thread/node/index.ts",
  "threads-browser": "src/jobs/thread/browser.ts",
};

export default defineConfig({
  ...library(entries, [
    [entries.index, entries.views, entries.jobs, entries["event-log"], entries.tools],
  ]),
  external: ["#threads"], // another module in browsers
});
