import { expect, it } from "vitest";
import { borders, bordersHold } from "./borders.ts";
import { brokenAt } from "./fixture.ts";

it.each([
  ["view/a.ts", "../../jobs/config.ts", true],
  ["recorder/a.ts", "../../jobs/config.ts", true],
  ["event-log/a.ts", "../../jobs/worker/worker-api.ts", true],
  ["event-log/event-log.ts", "../../jobs/worker/worker.ts", true],
  ["event-log/event-log.ts", "../../jobs/worker/worker-api.ts", false],
  ["consumer-groups/a.ts", "../../jobs/config.ts", false],
  ["view/a.ts", "../../items/limits.ts", false],
  ["view/a.ts", "../consumer-groups/a.ts", true],
  ["event-log/operations/a.ts", "../../consumer-groups/operations/feed.ts", true],
  ["event-log/operations/a.ts", "../../consumer-groups/operations/log-hooks.ts", false],
])("for replay/%s, %s is forbidden: %s", (path, specifier, isForbidden) => {
  const file = `packages/store/src/replay/${path}`;
  const broken = brokenAt(bordersHold(borders), { [file]: `import "${specifier}";` });
  expect(broken).toEqual(isForbidden ? [`${file}:1`] : []);
});
