import { globSync } from "node:fs";
import { join } from "node:path";

/** Set for a complete run, which also runs the `unchanged` tests in a browser. */
const { MOSAIK_COMPLETE } = process.env;

/**
 * Tests of what differs in a browser, such as cryptography, text encoding and storage. For each
 * package, one test with whole nodes also shows that the package runs there.
 */
const ofBrowsers = [
  "packages/*/test/browser/**/*.test.ts",
  "packages/primitives/src/**/!(prepare-value).test.ts",
  "packages/transport/test/{link,loopback,memory-network}.test.ts",
  "packages/discovery/test/service.integration.test.ts",
  "packages/streams/test/basics.test.ts",
  "packages/functions/test/calls.test.ts",
  "packages/mosaik/test/zones/zones.test.ts",
  "packages/groups/test/basics.test.ts",
  "packages/store/src/jobs/schedule/cron.test.ts",
  "packages/store/test/client/client.test.ts",
];

/**
 * Tests that pass unchanged in a browser. Node has the same JavaScript engine, so only complete
 * runs include them. Searches through many seeds, and tests that need files or processes, run only
 * in Node.
 */
const unchanged = [
  ...globSync("packages/{transport,discovery,streams,functions,groups,store}/src/**/*.test.ts", {
    cwd: join(import.meta.dirname, "..", "..", ".."),
  }),
  "packages/primitives/src/values/prepare-value.test.ts", // loads five libraries of schemas
  "packages/transport/test/{conformance-memory,diagnostics,memory-simulation,move}.test.ts",
  "packages/discovery/test/simulation/{hostile,scenarios}.test.ts",
  "packages/streams/test/*.test.ts",
  "packages/streams/test/topics/{delivery,losses}.test.ts",
  "packages/functions/test/streaming.test.ts",
  "packages/streams/test/simulation/partition.test.ts",
  "packages/groups/test/{diagnostics,faults,hostile,scenarios-*,snapshots}.test.ts",
  "packages/groups/test/raft/{checkpoint,election,log-fetch}.test.ts",
  "packages/store/test/collection/watch.test.ts",
  "packages/store/test/engine/machine.test.ts",
  "packages/store/test/map/map.test.ts",
  "packages/store/test/spaces/moves.test.ts",
];

/** The test files that run in a browser, relative to the root. */
export const browserTests: string[] = [...ofBrowsers, ...(MOSAIK_COMPLETE ? unchanged : [])];

/** The test files that drive pages from Node. */
export const pageTests: string[] = ["apps/*/test/browser/**/*.test.ts"];

/** The files that match `browserTests` but need Node. */
export const nodeTests: string[] = [
  "**/node_modules/**",
  "**/{node,libp2p}/**", // what only a process has
  "packages/primitives/src/system/*.test.ts", // both platforms side by side
  "packages/primitives/src/values/checking-schema.test.ts", // node:vm
  "packages/primitives/src/values/packed/packed-form.test.ts", // node:util and generated code
  "packages/primitives/src/codec/superjson-bytes.test.ts", // Buffer and node:vm
  "packages/primitives/src/async/on-abort.test.ts", // counts the listeners of a signal
  "packages/primitives/src/time/deadline.test.ts", // counts the listeners of a signal
  "packages/primitives/src/async/watch.test.ts", // uncaught errors of the process
  "packages/primitives/src/telemetry/redact-error.test.ts", // how the console of Node shows it
  "packages/groups/src/group-key.test.ts", // how the console of Node shows it
  "packages/functions/test/native-streams.test.ts", // node:stream
  "packages/streams/test/send-many.test.ts", // counts the listeners of a signal
];
