/** The packages of this repository that each package may depend on, directly or indirectly. */
export const arrows: Readonly<Record<string, readonly string[]>> = {
  "@mosaik/primitives": [],
  "@mosaik/testing": ["@mosaik/primitives"],
  "@mosaik/storage": ["@mosaik/primitives"],
  "@mosaik/transport": ["@mosaik/primitives"],
  "@mosaik/discovery": ["@mosaik/primitives", "@mosaik/transport"],
  "@mosaik/streams": ["@mosaik/primitives", "@mosaik/transport", "@mosaik/discovery"],
  "@mosaik/functions": ["@mosaik/primitives", "@mosaik/transport", "@mosaik/discovery"],
  "@mosaik/topics": [
    "@mosaik/primitives",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/streams",
  ],
  "@mosaik/zones": [
    "@mosaik/primitives",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/streams",
    "@mosaik/functions",
  ],
  "@mosaik/groups": [
    "@mosaik/primitives",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
  ],
  "@mosaik/keyspace": [
    "@mosaik/primitives",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/groups",
  ],
  "@mosaik/collections": [
    "@mosaik/primitives",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/groups",
    "@mosaik/keyspace",
  ],
  "@mosaik/jobs": [
    "@mosaik/primitives",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/groups",
    "@mosaik/keyspace",
  ],
  "@mosaik/store": [
    "@mosaik/primitives",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/streams",
  ],
  "@mosaik/operations": [
    "@mosaik/primitives",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/functions",
    "@mosaik/streams",
    "@mosaik/topics",
    "@mosaik/groups",
    "@mosaik/keyspace",
    "@mosaik/collections",
    "@mosaik/jobs",
    "@mosaik/store",
  ],
  mosaik: [
    "@mosaik/primitives",
    "@mosaik/testing",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/functions",
    "@mosaik/streams",
    "@mosaik/topics",
    "@mosaik/groups",
    "@mosaik/keyspace",
    "@mosaik/collections",
    "@mosaik/jobs",
    "@mosaik/store",
    "@mosaik/zones",
    "@mosaik/operations",
  ],
  // Only its tests use `mosaik` itself.
  "@mosaik/gateway": [
    "@mosaik/primitives",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/functions",
    "@mosaik/streams",
    "@mosaik/topics",
    "@mosaik/groups",
    "@mosaik/keyspace",
    "@mosaik/collections",
    "@mosaik/jobs",
    "@mosaik/store",
    "@mosaik/zones",
    "@mosaik/operations",
    "mosaik",
  ],
  // Only its tests use `mosaik` itself.
  "@mosaik/adapters": [
    "@mosaik/primitives",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/functions",
    "@mosaik/streams",
    "@mosaik/topics",
    "@mosaik/groups",
    "@mosaik/keyspace",
    "@mosaik/collections",
    "@mosaik/jobs",
    "@mosaik/store",
    "@mosaik/zones",
    "@mosaik/operations",
    "mosaik",
  ],
  "@mosaik/cli": [
    "@mosaik/primitives",
    "@mosaik/testing",
    "@mosaik/storage",
    "@mosaik/transport",
    "@mosaik/discovery",
    "@mosaik/functions",
    "@mosaik/streams",
    "@mosaik/topics",
    "@mosaik/groups",
    "@mosaik/keyspace",
    "@mosaik/collections",
    "@mosaik/jobs",
    "@mosaik/store",
    "@mosaik/zones",
    "@mosaik/operations",
    "@mosaik/gateway",
    "mosaik",
  ],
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
