import { version } from "../../version.ts";
import backend from "./backend.json" with { type: "json" };
import tutorials from "./tutorials.json" with { type: "json" };

/**
 * The names of the templates: the projects of several files, and the tutorials from the
 * documentation.
 */
export type Template =
  | "stream"
  | "group"
  | "collection"
  | "browser"
  | "backend"
  | keyof typeof tutorials;

/** The names of the tutorials. */
export const tutorialNames = Object.keys(tutorials) as readonly (keyof typeof tutorials)[]; // its keys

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
  if (Object.hasOwn(templates, template))
    return templates[template as keyof typeof templates](name);
  const { file, dependencies, program, definitions, test } =
    tutorials[template as keyof typeof tutorials];
  const files = {
    ...projectFiles(name, test, {}, dependencies),
    ...(definitions === "" ? {} : { "definitions.ts": definitions }),
    [file]: program,
    ...containerFiles(file),
  };
  return { files, run: [`node ${file}`] };
}

/** The files that run a program in a container. */
function containerFiles(program: string): Readonly<Record<string, string>> {
  return {
    ".dockerignore": ".git\nnode_modules\ndata\n",
    Dockerfile: dockerfile.replace("PROGRAM", program),
    "compose.yaml": compose.replace("PROGRAM", program),
  };
}

// Packages may be files of the project, so all of it is copied first; the cache saves the downloads.
const dockerfile = `FROM node:24-slim
WORKDIR /home/node
COPY . .
RUN --mount=type=cache,target=/root/.npm npm install --omit=dev
RUN install -d -o node data
USER node
ENTRYPOINT ["node", "PROGRAM"]
`;

const compose = `# Without a secret, nodes connect within one machine only. So start others in the same container:
# docker compose exec first node PROGRAM …, as the first one prints
services:
  first:
    build: .
    init: true
    stdin_open: true
    volumes: [data:/home/node/data]
volumes:
  data: # for a program with dir: "data"
`;

const templates = {
  stream: (name: string): TemplateFiles => ({
    files: {
      ...projectFiles(name, streamTest),
      "hello.ts": stream,
      "reading.ts": reading,
      ...containerFiles("hello.ts"),
    },
    run: [
      "node hello.ts",
      "node hello.ts speaker INVITE   # the invite that the first one printed",
    ],
  }),
  group: (name: string): TemplateFiles => ({
    files: {
      ...projectFiles(name, groupTest),
      "member.ts": group,
      "counter.ts": counter,
      ...containerFiles("member.ts"),
    },
    run: [
      "node member.ts",
      "node member.ts KEY INVITE   # twice, with the values that the first one printed",
    ],
  }),
  collection: (name: string): TemplateFiles => ({
    files: {
      ...projectFiles(name, collectionTest),
      "shop.ts": collection,
      "prices.ts": prices,
      ...containerFiles("shop.ts"),
    },
    run: ["node shop.ts", "node shop.ts INVITE   # with the invite that the first one printed"],
  }),
  browser: (name: string): TemplateFiles => ({
    files: {
      ...projectFiles(name, streamTest, { vite: "^8.0.0" }),
      "server.ts": browserServer,
      "page.ts": browserPage,
      "reading.ts": reading,
      "index.html": browserHtml,
      ...containerFiles("server.ts"),
    },
    run: ["node server.ts   # prints the URL of the page", "npx vite"],
  }),
  // The sources are in tooling/templates/backend. A test copies them to backend.json.
  backend: (name: string): TemplateFiles => ({
    files: {
      ...backend,
      "package.json": backend["package.json"]
        .replace("@mosaik/backend-template", packageName(name))
        .replaceAll("workspace:^", `^${version}`),
    },
    run: ["npm test", "npm run dev"],
  }),
};

function packageName(folder: string): string {
  return folder.toLowerCase().replaceAll(/[^a-z0-9._-]/g, "-");
}

function projectFiles(
  name: string,
  test: string,
  dev: Readonly<Record<string, string>> = {},
  dependencies: Readonly<Record<string, string>> = { zod: "^4.6.7" },
) {
  const manifest = {
    name: packageName(name),
    private: true,
    type: "module",
    scripts: { test: "node --test" },
    dependencies: { mosaik: `^${version}`, ...dependencies },
    devDependencies: { "@types/node": "^24.10.1", ...dev },
  };
  const compilerOptions = {
    target: "es2024",
    lib: ["es2024", "dom", "esnext.disposable"],
    module: "nodenext",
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
    "definitions.test.ts": test,
  };
}

/** A test with two nodes of a simulated cluster. */
const testOf = (title: string, imports: string, lines: string): string =>
  `import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "mosaik/testing";
${imports}

// The cluster runs on virtual time and opens no sockets. It can also crash, pause and partition its nodes.
test("${title}", async (t) => {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const [one, other] = [await cluster.addNode(), await cluster.addNode()];

${lines}
});
`;

const streamTest = testOf(
  "an item reaches the other node",
  'import { Hello } from "./reading.ts";',
  `  const heard = one.streams.consume(Hello);
  await other.streams.produce(Hello).send({ from: "other", n: 1 });
  assert.deepEqual(await heard.receive(), { from: "other", n: 1 });`,
);

const groupTest = testOf(
  "two members count together",
  'import { createGroupKey } from "mosaik";\nimport { Counter } from "./counter.ts";',
  `  const key = createGroupKey();
  const join = (node: typeof one) => node.groups.join({ key, machine: Counter, founders: 2 });
  const members = await Promise.all([one, other].map(join));
  await Promise.all(members.map((member) => member.when.online()));
  const totals = await Promise.all(members.map((member) => member.execute({ add: 1 })));
  assert.deepEqual(totals.sort(), [1, 2]);`,
);

const collectionTest = testOf(
  "another node reads the price that was written",
  'import { Prices } from "./prices.ts";',
  `  const [here, there] = await Promise.all([one.open(Prices), other.open(Prices)]);
  await here.set("nail", 3);
  assert.equal(await there.get("nail"), 3);`,
);

const reading = `import { defineStream } from "mosaik";
import { z } from "zod";

// Shared by all programs of the network.
export const Hello = defineStream("hello", { schema: z.object({ from: z.string(), n: z.number() }) });
`;

const stream = `import { createNode } from "mosaik";
import { Hello } from "./reading.ts";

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

const counter = `import { defineMachine } from "mosaik";
import { z } from "zod";

// Shared by all members: each applies the same commands in the same order.
export const Counter = defineMachine("counter", {
  command: z.object({ add: z.number() }),
  create: () => {
    let total = 0;
    return {
      apply: ({ add }) => {
        total += add;
        return total;
      },
      query: (_: "total") => total,
      snapshot: () => [new TextEncoder().encode(String(total))],
      restore: (chunk) => {
        total = Number(new TextDecoder().decode(chunk));
      },
    };
  },
});
`;

const group = `import {
  createGroupKey,
  createNode,
  formatGroupKey,
  lanTimings,
  parseGroupKey,
} from "mosaik";
import { Counter } from "./counter.ts";

const [keyText, ...seeds] = process.argv.slice(2);
const key = keyText === undefined ? createGroupKey() : parseGroupKey(keyText);
const node = await createNode({ network: "counting", seeds }); // with dir: "data" it survives restarts
if (keyText === undefined) {
  console.log(\`now run twice: node member.ts \${formatGroupKey(key)} \${node.invite()}\`);
}

const group = await node.groups.join({
  key,
  machine: Counter,
  founders: 3,
  timings: lanTimings,
});
await group.when.online();
console.log(\`the total is \${await group.execute({ add: 1 })}\`);
for await (const { leader, term } of group.status.changes()) {
  console.log(\`term \${term}: \${leader === group.me ? "this node is the leader" : "another node is the leader"}\`);
}
`;

const prices = `import { defineMap } from "mosaik";
import { z } from "zod";

// Shared by all programs of the network.
export const Prices = defineMap("prices", { schema: z.number() });
`;

const collection = `import { createNode } from "mosaik";
import { Prices } from "./prices.ts";

const seeds = process.argv.slice(2);

if (seeds.length === 0) {
  // A data node keeps the shared data. With dir: "data" in place of data: "memory", it survives a restart.
  const node = await createNode({ network: "shopping", data: "memory" });
  const prices = await node.open(Prices);
  console.log(\`now run: node shop.ts \${node.invite()}\`);
  for (;;) {
    await prices.increment("nail");
    await new Promise((resolve) => setTimeout(resolve, 1_000));
  }
} else {
  // A client keeps nothing, and makes the same calls.
  const node = await createNode({ network: "shopping", seeds });
  const prices = await node.open(Prices);
  for await (const event of prices.watch()) {
    if (event.kind === "changed") console.log(event.changes);
  }
}
`;

const browserServer = `import { createNode } from "mosaik";
import { Hello } from "./reading.ts";

// Browsers connect through WebSockets: one node must listen for them.
const node = await createNode({ network: "hello", listen: ["ws://127.0.0.1:0"] });
console.log(\`open http://localhost:5173/#\${encodeURIComponent(node.invite())}\`);
const out = node.streams.produce(Hello);
for (let n = 1; ; n++) {
  out.trySend({ from: "the server", n });
  await new Promise((resolve) => setTimeout(resolve, 1_000));
}
`;

const browserPage = `import { createNode } from "mosaik";
import { Hello } from "./reading.ts";

const invite = decodeURIComponent(location.hash.slice(1));
const node = await createNode({ network: "hello", tags: ["page"], seeds: [invite] });
for await (const { from, n } of node.streams.consume(Hello)) {
  document.body.append(\`\${from} says \${n}\`, document.createElement("br"));
}
`;

const browserHtml = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8" />
    <title>hello</title>
    <script type="module" src="/page.ts"></script>
  </head>
  <body></body>
</html>
`;
