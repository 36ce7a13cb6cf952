/**
 * Tests for authors of storage adapters. {@link logStorageSuite} declares the Vitest tests that
 * every `LogStorage` must pass.
 *
 * @module
 */
export {
  type LogStorageEnvironment as LogStorageBed,
  type LogStorageSuite,
  logStorageSuite,
} from "./storage-tests.ts";
