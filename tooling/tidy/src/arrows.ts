const network = ["@mosaik/primitives", "@mosaik/transport", "@mosaik/discovery"];
const services = [
  ...network,
  "@mosaik/streams",
  "@mosaik/functions",
  "@mosaik/groups",
  "@mosaik/store",
];

/** The packages of this repository that each package may depend on, directly or indirectly. */
export const arrows: Readonly<Record<string, readonly string[]>> = {
  "@mosaik/primitives": [],
  "@mosaik/testing": ["@mosaik/primitives"],
  "@mosaik/transport": ["@mosaik/primitives"],
  "@mosaik/discovery": ["@mosaik/primitives", "@mosaik/transport"],
  "@mosaik/streams": network,
  "@mosaik/functions": network,
  "@mosaik/groups": network,
  "@mosaik/store": [...network, "@mosaik/streams", "@mosaik/groups"],
  mosaik: [...services, "@mosaik/testing"],
  "@mosaik/adapters": [...services, "mosaik"], // only its tests import the parts directly
  "@mosaik/cli": [...services, "@mosaik/testing", "@mosaik/adapters", "mosaik"],
};

/** True if a package of this repository has that name. */
export function isOwn(name: string): boolean {
  return name === "mosaik" || name.startsWith("@mosaik/");
}

/** True if a published package may depend on another. Its tests may use the testing package too. */
export function mayUse(user: string, used: string, forTests: boolean): boolean {
  if (user === used) return true;
  if (arrows[user]?.includes(used)) return true;
  return forTests && used === "@mosaik/testing" && user !== "@mosaik/primitives";
}

/** The name of the package that an import takes from; `undefined` for files and modules of Node. */
export function packageOf(specifier: string): string | undefined {
  if (/^(\.|#|node:)/.test(specifier)) return undefined; // "#" begins a private import of a package
  const parts = specifier.split("/");
  return specifier.startsWith("@") ? parts.slice(0, 2).join("/") : parts[0];
}
