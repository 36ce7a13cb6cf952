import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface, type Interface } from "node:readline";
import { issueTicket } from "@mosaik/discovery/tickets";
import { ed25519 } from "@mosaik/primitives/system";
import { formatInvite } from "@mosaik/transport";
import { chromium, type Page } from "playwright";
import { beforeAll, onTestFailed } from "vitest";
import { chromiumFlags, findChromium } from "../../../../scripts/browser/chromium.ts";
import { servePage } from "../../server/page.ts";

type Role = "operator" | "onlooker";

/** A network in a process of its own, and how to have it do something. */
interface Cluster {
  /** Makes an invite. That of an operator contains a key, so each page needs one of its own. */
  invite(role: Role): Promise<string>;
  /** Peer ids by name. */
  readonly names: Readonly<Record<string, string>>;
  /** Says a line to it, and waits until it is done. */
  tell(line: string): Promise<void>;
}

/** Starts the network of `cluster.ts`. */
async function startCluster(network: string): Promise<Cluster> {
  const program = join(import.meta.dirname, "cluster.ts");
  const args = ["--conditions=mosaik-source", program, network];
  const child = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface(child.stdout);
  const { seeds, authorityKey, names } = JSON.parse(await nextLine(lines, child));
  return {
    async invite(role) {
      if (role === "onlooker") return formatInvite({ network, seeds });
      const secretKey = crypto.getRandomValues(new Uint8Array(32));
      const { ticket } = await issueTicket({
        secretKey: Uint8Array.from(authorityKey),
        peer: ed25519.identity(secretKey).peer,
        network,
        grants: ["operate:node"],
      });
      return formatInvite({ network, seeds, visitor: { secretKey, tickets: [ticket] } });
    },
    names,
    async tell(line) {
      const done = nextLine(lines, child);
      child.stdin.write(`${line}\n`);
      await done;
    },
  };
}

async function nextLine(lines: Interface, child: ChildProcess): Promise<string> {
  const ended = once(child, "exit").then(() => Promise.reject(new Error("the cluster ended")));
  ended.catch(() => {});
  const [line] = await Promise.race([once(lines, "line"), ended]);
  return String(line);
}

/** The built page, served, and a browser to see it with. */
interface Rig {
  /** Opens the page, at a query and a fragment. Whatever breaks in it is in `faults`. */
  open(address?: string): Promise<OpenPage>;
}

/** A page, and what went wrong in it: errors, breaches of its policy, requests to elsewhere. */
export interface OpenPage {
  readonly page: Page;
  readonly faults: readonly string[];
}

/** Serves the page and starts a browser. */
async function createRig(): Promise<Rig> {
  const served = await servePage();
  await served.ready();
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
      const page = await context.newPage();
      const faults: string[] = [];
      page.on("pageerror", (error) => void faults.push(String(error)));
      page.on("console", (message) => {
        if (/Content Security Policy|TrustedHTML/i.test(message.text()))
          faults.push(message.text());
      });
      page.on("request", (request) => {
        if (!request.url().startsWith(served.url)) faults.push(`it asked for ${request.url()}`);
      });
      await page.goto(new URL(address, served.url).href);
      return { page, faults };
    },
  };
}

// All files of tests share one browser and one network. They run one after the other in one process;
// the browser and the network end with it, when their pipes close.
const theRig = keep(createRig);
const theCluster = keep(() => startCluster("weather"));

/** Shows pages to the tests of a file. */
export function useRig(): Rig {
  beforeAll(async () => void (await theRig()));
  return { open: async (address) => (await theRig()).open(address) };
}

/** Has a network of nine nodes, and shows pages, to the tests of a file. */
export function useNetwork(): UsedNetwork {
  const { open } = useRig();
  const tell = async (line: string): Promise<void> => (await theCluster()).tell(line);
  beforeAll(() => tell("start all")); // an earlier file may have closed some
  return {
    tell,
    open,
    async join(query = "", role = "operator") {
      const invite = await (await theCluster()).invite(role);
      const opened = await open(`${query}#join=${encodeURIComponent(invite)}`);
      onTestFailed(() => opened.page.context().close()); // later tests would see it in the network
      return opened;
    },
  };
}

/** A network for all tests of a file, and pages. */
export interface UsedNetwork extends Pick<Cluster, "tell">, Rig {
  /** Opens the page at a query, with an invite to the network. */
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

/** True if screenshots for the docs are enabled: `MOSAIK_PICTURES=1`. */
export const isPictured: boolean = Boolean(process.env["MOSAIK_PICTURES"]);

/** Takes a picture for the docs, where they are asked for. */
export async function picture(page: Page, name: string): Promise<void> {
  if (!isPictured) return;
  const folder = join(import.meta.dirname, "../../docs");
  mkdirSync(folder, { recursive: true });
  await page.screenshot({ path: join(folder, `${name}.png`) });
}
