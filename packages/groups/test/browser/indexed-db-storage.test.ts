import { indexedDbStorage } from "@mosaik/groups/browser";
import { logStorageSuite } from "../storage/conformance.ts";

let beds = 0;

logStorageSuite({
  name: "IndexedDB",
  createEnvironment: () => ({ storage: indexedDbStorage({ name: `conformance-${++beds}` }) }),
});
