import { version as mosaikVersion } from "mosaik/internal";
import { version as cliVersion } from "../../version.ts";
import backend from "./backend.json" with { type: "json" };

/** The name of a template. */
export type Template = "minimal" | "backend";

/** A package manager. */
export type PackageTool = "npm" | "pnpm" | "yarn" | "bun";

/** The choices of `init`. */
export interface InitChoices {
  readonly dir: string;
  readonly template: Template;
  readonly pm: PackageTool;
}

/** The files of a template and the commands that run it. */
export interface TemplateFiles {
  readonly files: Readonly<Record<string, string>>;
  readonly run: readonly string[];
}

/** The files of a template for a project with a name. */
export function templateOf(template: Template, name: string): TemplateFiles {
  switch (template) {
    case "minimal":
      return {
        files: minimalFiles(name),
        run: [
          "node hello.ts",
          "node hello.ts speaker INVITE   # the invite that the first one printed",
        ],
      };
    case "backend":
      return { files: backendFiles(name), run: ["npm test", "npm run dev"] };
    default:
      return template satisfies never;
  }
}

/** The sources are in tooling/templates/backend. A test copies them to backend.json. */
function backendFiles(name: string): TemplateFiles["files"] {
  return {
    ...backend,
    "package.json": backend["package.json"]
      .replace("@mosaik/backend-template", packageName(name))
      .replace('"mosaik": "workspace:^"', `"mosaik": "^${mosaikVersion}"`)
      .replace('"@mosaik/cli": "workspace:^"', `"@mosaik/cli": "^${cliVersion}"`),
  };
}

function packageName(folder: string): string {
  return folder.toLowerCase().replaceAll(/[^a-z0-9._-]/g, "-");
}

function minimalFiles(name: string): TemplateFiles["files"] {
  const manifest = {
    name: packageName(name),
    version: "0.0.0", // `npm sbom` refuses a project without one
    private: true,
    type: "module",
    scripts: { test: "node --test" },
    dependencies: { mosaik: `^${mosaikVersion}`, zod: "^4.6.7" },
    devDependencies: { "@types/node": "^24.10.1" },
  };
  const compilerOptions = {
    target: "es2024",
    lib: ["es2024", "dom", "esnext.disposable"],
    module: "nodenext",
    types: ["node"],
    strict: true,
    noEmit: true,
    erasableSyntaxOnly: true,
    allowImportingTsExtensions: true,
    verbatimModuleSyntax: true,
    skipLibCheck: true,
  };
  return {
    "package.json": `${JSON.stringify(manifest, undefined, 2)}\n`,
    "tsconfig.json": `${JSON.stringify({ compilerOptions }, undefined, 2)}\n`,
    ".gitignore": "node_modules/\ndata/\n",
    "definitions.ts": definitions,
    "hello.ts": program,
    "hello.test.ts": test,
  };
}

const test = `import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "mosaik/testing";
import { Hello } from "./definitions.ts";

// The cluster runs on virtual time and opens no sockets. It can also crash, pause and partition its nodes.
test("an item reaches the other node", async (t) => {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const [one, other] = [await cluster.addNode(), await cluster.addNode()];

  const heard = one.streams.consume(Hello);
  await other.streams.produce(Hello).send({ from: "other", n: 1 });
  assert.deepEqual(await heard.receive({ timeoutMs: 5_000 }), { from: "other", n: 1 });
});
`;

const definitions = `import { defineStream } from "mosaik";
import { z } from "zod";

// Shared by all programs of the network.
export const Hello = defineStream("hello", { schema: z.object({ from: z.string(), n: z.number() }) });
`;

const program = `import { createNode } from "mosaik";
import { Hello } from "./definitions.ts";

const [role = "listener", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "hello", tags: [role], seeds });

if (role === "listener") {
  console.log(\`now run: node hello.ts speaker \${node.invite()}\`);
  for await (const { from, n } of node.streams.consume(Hello)) console.log(\`\${from} says \${n}\`);
} else {
  const out = node.streams.produce(Hello);
  await out.when.subscribed();
  for (let n = 1; n <= 5; n++) await out.send({ from: node.peer.slice(0, 8), n });
  await node.close();
}
`;
