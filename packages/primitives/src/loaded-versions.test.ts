import { afterEach, expect, it } from "vitest";
import { registerVersion } from "./loaded-versions.ts";

afterEach(() => {
  for (const key of ["mosaik.loaded-versions", "mosaik.loaded-peers"])
    Reflect.deleteProperty(globalThis, Symbol.for(key));
});

const loadStreams = (range: string): void =>
  registerVersion("@mosaik/streams", "0.7.0", { "@mosaik/transport": range });

it.each([
  ["^0.3.1", "0.3.1"],
  ["^0.3.1", "0.3.12"],
  ["^0.3.1", "0.3.0"],
  ["^1.2.0", "1.4.1"],
  ["^10.2.0", "10.4.1"],
])("a package that needs a peer %s accepts %s", (range, version) => {
  registerVersion("@mosaik/transport", version);
  expect(() => loadStreams(range)).not.toThrow();
});

it.each([
  ["^0.3.1", "0.4.0"],
  ["^0.3.1", "0.2.9"],
  ["^0.3.1", "0.30.1"],
  ["^0.1.0", "1.1.0"],
  ["^1.2.0", "2.2.0"],
])("a package that needs a peer %s refuses %s", (range, version) => {
  registerVersion("@mosaik/transport", version);
  expect(() => loadStreams(range)).toThrow(
    `@mosaik/streams 0.7.0 needs @mosaik/transport ${range}, but the program has loaded ${version}`,
  );
});

it("a peer from another breaking release is also refused if it loads last", () => {
  loadStreams("^0.3.1");
  expect(() => registerVersion("@mosaik/transport", "0.4.0")).toThrow("needs @mosaik/transport");
});

it.each([
  [["@mosaik/streams"], "@mosaik/streams@latest @mosaik/transport@latest"],
  [["@mosaik/streams", "mosaik"], "mosaik@latest"],
  [["@mosaik/adapters"], "mosaik@latest @mosaik/adapters@latest"],
  [["mosaik", "@mosaik/cli"], "mosaik@latest @mosaik/cli@latest"],
])("after %j, a second version is refused with the advice to install %s", (loaded, packages) => {
  for (const name of ["@mosaik/transport", ...loaded]) registerVersion(name, "0.3.0");
  expect(() => registerVersion("@mosaik/transport", "0.3.1")).toThrow(
    `\`npm install ${packages}\``,
  );
});
