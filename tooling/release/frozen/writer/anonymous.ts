// Keeps the writer's machine out of a set. Every process of the writer loads this first.
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";

// The name of the host is in the names of workers, and in the folder of a node.
os.hostname = () => "frozen-host";
syncBuiltinESMExports();

// The error of a failed job is stored with its stack.
Error.prepareStackTrace = (error) => `${error}\n    at handler (worker.ts:1:1)`;
