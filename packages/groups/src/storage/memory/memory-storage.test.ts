import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { logStorageSuite } from "../../../test/storage/conformance.ts";
import { memoryStorage } from "./memory-storage.ts";

logStorageSuite({
  name: "memory",
  createEnvironment: () => ({ storage: memoryStorage() }),
});

logStorageSuite({
  name: "memory with a disk",
  createEnvironment: () => ({
    storage: memoryStorage({ disk: new MemoryDisk(), tuning: { segmentBytesMax: 4_096 } }),
  }),
});
