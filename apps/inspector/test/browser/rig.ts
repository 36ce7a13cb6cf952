import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface, type Interface } from "node:readline";
import { isMosaikError } from "@mosaik/primitives";
import { encodeHex, superjsonText } from "@mosaik/primitives/internal";
import { chromium, type Page } from "playwright";
import { beforeAll, onTestFailed, onTestFinished } from "vitest";
import { readPageFile } from "../../../../packages/cli/src/inspector/page-files.ts";
import { chromiumFlags, findChromium } from "../../../../tooling/scripts/browser/chromium.ts";
import { builtPage } from "../../server/build.ts";
import type { Fact } from "../../src/model/fact.ts";

/** The working directory of the commands, and their folder for settings. */
export const home: string = mkdtempSync(join(tmpdir(), "mosaik-inspector-"));

/** Runs a program from the sources. It is killed when this process ends, at the latest. */
export function startProgram(file: string, args: readonly string[], env: object = {}) {
  const child = spawn(
    process.execPath,
    [`--import=${tether}`, "--conditions=mosaik-source", file, ...args],
    {
      cwd: home,
      env: { ...process.env, XDG_CONFIG_HOME: home, ...env },
      stdio: ["pipe", "pipe", "inherit"],
    },
  );
  return { child, lines: createInterface(child.stdout) };
}

/** Ends a process when its standard input closes, as it does even if the tests are killed. */
const tether = "data:text/javascript,process.stdin.on('end',()=>process.exit()).resume().unref()";
process.once("exit", () => rmSync(home, { recursive: true, force: true }));

/** A running `mosaik inspect`. */
export interface Server {
  readonly child: ChildProcess;
  /** The secret URL of its page. */
  readonly url: string;
}

/** Runs the real `mosaik inspect` with the page of this repository. */
export async function startServer(args: readonly string[], env: object = {}): Promise<Server> {
  const bin = join(import.meta.dirname, "../../../../packages/cli/src/bin.ts");
  const serving = ["--page", await builtPage(), "--port", "0", "--json", "--timeout", "2m"];
  const { child, lines } = startProgram(bin, ["inspect", ...args, ...serving], env);
  const { url } = JSON.parse(await nextLine(lines, child));
  return { child, url: (await fetch(url)).url };
}

type Role = "operator" | "onlooker";

/** A network in a process of its own, and how to have it do something. */
interface Cluster {
  /** The `mosaik inspect` that looks into it with this role. */
  server(role: Role): Promise<Server>;
  /** Peer ids by name. */
  readonly names: Readonly<Record<string, string>>;
  /** Says a line to it, and waits until it is done. */
  tell(line: string): Promise<void>;
  /** Kills the network and its servers. */
  stop(): void;
}

/** Starts the network of `cluster.ts`. */
async function startCluster(network: string): Promise<Cluster> {
  const program = join(import.meta.dirname, "cluster.ts");
  const { child, lines } = startProgram(program, [network]);
  const { seeds, authorityKey, names } = JSON.parse(await nextLine(lines, child));
  writeFileSync(join(home, "authority.key"), encodeHex(Uint8Array.from(authorityKey)));
  const joining = ["--network", network, "--seed", seeds[0]];
  const children: ChildProcess[] = [child];
  const serve = async (...args: string[]): Promise<Server> => {
    const server = await startServer([...joining, ...args]);
    children.push(server.child);
    return server;
  };
  const servers = {
    operator: keep(() => serve("--authority-key", "authority.key")),
    onlooker: keep(() => serve()),
  };
  return {
    server: (role) => servers[role](),
    names,
    async tell(line) {
      const done = nextLine(lines, child);
      child.stdin.write(`${line}\n`);
      await done;
    },
    stop() {
      for (const each of children) each.kill("SIGKILL");
    },
  };
}

async function nextLine(lines: Interface, child: ChildProcess): Promise<string> {
  const ended = once(child, "exit").then(() => Promise.reject(new Error("the process ended")));
  ended.catch(() => {});
  const [line] = await Promise.race([once(lines, "line"), ended]);
  return String(line);
}

/** The built page, served, and a browser to see it with. */
interface Rig {
  /** Opens a URL, or a query of the page as static files without a server. Whatever breaks in it is in `faults`. */
  open(address?: string): Promise<OpenPage>;
  /** Opens the page at a query, with a server that tells it these facts and fails every call. */
  show(facts: readonly Fact[], query?: string): Promise<ShownPage>;
}

/** A page whose server can be given more facts. */
interface ShownPage extends OpenPage {
  tell(facts: readonly Fact[]): void;
}

/** A page, and what went wrong in it: errors, breaches of its policy, requests to elsewhere. */
export interface OpenPage {
  readonly page: Page;
  readonly faults: readonly string[];
}

/** Where the browser finds the files of the page without a server. Nothing listens there. */
const staticUrl = "http://127.0.0.1:4179/";

/** Builds the page and starts a browser. */
async function createRig(): Promise<Pick<Rig, "open">> {
  const folder = await builtPage();
  const executablePath = findChromium();
  const browser = await chromium.launch({
    args: chromiumFlags,
    ...(executablePath ? { executablePath } : {}),
  });
  return {
    async open(address = "") {
      const context = await browser.newContext({
        viewport: { width: 1280, height: 800 },
        reducedMotion: "reduce",
      });
      context.setDefaultTimeout(120_000); // only stops what hangs: machines are busy
      const url = new URL(address, staticUrl);
      if (url.href.startsWith(staticUrl)) {
        await context.route("**", (route) => {
          const file = new URL(route.request().url()).pathname.slice(1) || "index.html";
          if (file.startsWith("api/")) return route.abort();
          return route.fulfill({ path: join(folder, file) });
        });
      }
      const page = await context.newPage();
      const faults: string[] = [];
      page.on("pageerror", (error) => void faults.push(String(error)));
      page.on("console", (message) => {
        if (/Content Security Policy|TrustedHTML/i.test(message.text()))
          faults.push(message.text());
      });
      page.on("request", (request) => {
        if (!request.url().startsWith(url.origin)) faults.push(`it asked for ${request.url()}`);
      });
      await page.goto(url.href);
      return { page, faults };
    },
  };
}

// The test files of one worker share a browser, which ends with the worker when its pipes close.
const theRig = keep(createRig);

/** Shows pages to the tests of a file. */
export function useRig(): Rig {
  beforeAll(async () => void (await theRig()));
  return { open: async (address) => (await theRig()).open(address), show };
}

async function show(facts: readonly Fact[], query = ""): Promise<ShownPage> {
  const folder = await builtPage();
  let feed: ServerResponse | undefined;
  let at = 0;
  const tell = (told: readonly Fact[]): void => {
    at = told.reduce((latest, fact) => Math.max(latest, fact.at), at);
    for (const fact of [...told, { at, kind: "reach", reach: "connected" }]) {
      try {
        feed?.write(`data: ${superjsonText(fact)}\n\n`);
      } catch (error) {
        // The real server leaves out a fact with a key such as "__proto__", too.
        if (!isMosaikError(error, "INVALID_VALUE", "forbidden-key")) throw error;
      }
    }
  };
  const server = createServer(async ({ url = "", method }, response) => {
    if (url === "/api/feed") {
      feed = response.writeHead(200, { "content-type": "text/event-stream" });
      return tell(facts);
    }
    const file = method === "GET" && (await readPageFile(folder, url.replace(/\?.*/, "")));
    if (file) response.writeHead(200, { "content-type": file.type }).end(file.body);
    else response.writeHead(503).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const heartbeat = setInterval(() => tell([]), 500);
  onTestFinished(() => {
    clearInterval(heartbeat);
    server.close().closeAllConnections();
  });
  const { port } = server.address() as AddressInfo;
  const opened = await (await theRig()).open(`http://127.0.0.1:${port}/${query}`);
  onTestFinished(() => opened.page.context().close());
  await opened.page.locator(".where .state.connected").waitFor({ state: "attached" });
  return { ...opened, tell };
}

/** Has a network of nine nodes, and shows pages, to the tests of a file. */
export function useNetwork(): UsedNetwork {
  const { open, show } = useRig();
  let cluster: Cluster;
  // Starting the network for each file costs less than letting it run beside the files that do not need it.
  beforeAll(async () => {
    cluster = await startCluster("weather");
    return cluster.stop;
  });
  return {
    tell: (line) => cluster.tell(line),
    open,
    show,
    async join(query = "", role = "operator") {
      const { url } = await cluster.server(role);
      const opened = await open(url + query);
      onTestFailed(() => opened.page.context().close());
      return opened;
    },
  };
}

/** A network for all tests of a file, and pages. */
export interface UsedNetwork extends Pick<Cluster, "tell">, Rig {
  /** Opens the page at a query, through a `mosaik inspect` with this role. */
  join(query?: string, role?: Role): Promise<OpenPage>;
}

/** Makes something when it is first asked for. */
function keep<Made>(make: () => Promise<Made>): () => Promise<Made> {
  let made: Promise<Made> | undefined;
  return () => {
    made ??= make();
    return made;
  };
}

/** The themes in which axe checks the states of a screen. `tour.test.ts` always checks its screens in both. */
export const checkedThemes: readonly string[] = process.env["MOSAIK_COMPLETE"]
  ? ["light", "dark"]
  : ["light"];

/** True if screenshots are enabled: `MOSAIK_PICTURES=1`. */
export const isPictured: boolean = Boolean(process.env["MOSAIK_PICTURES"]);

/** Writes a screenshot to `pictures/`, which git ignores. Copy it to `docs/images/` only if a page shows it. */
export async function picture(page: Page, name: string): Promise<void> {
  if (!isPictured) return;
  const folder = join(import.meta.dirname, "../../pictures");
  mkdirSync(folder, { recursive: true });
  await page.screenshot({ path: join(folder, `${name}.png`) });
}
