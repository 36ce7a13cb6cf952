import { spawn } from "node:child_process";
import { serveInspector } from "@mosaik/cli/inspector";
import { builtPage } from "@mosaik/inspector/build";
import type { Node } from "mosaik";

/** Where the inspector of a cluster is. */
export interface InspectorPage {
  /** The secret URL of the page. */
  readonly link: string;
  /** Opens it in the default browser of this machine, if there is one. */
  open(): void;
}

const openers: Readonly<Record<string, readonly string[]>> = {
  darwin: ["open"],
  win32: ["cmd", "/c", "start", ""],
  linux: ["xdg-open"],
};

/** Serves the inspector through the dashboard's node, until that closes. The page is built at the first request. */
export async function offerInspector(node: Node): Promise<InspectorPage> {
  const server = await serveInspector(node, { folder: builtPage });
  return { link: server.url, open: () => openInBrowser(server.oneTimeUrl()) };
}

function openInBrowser(link: string): void {
  const [command, ...args] = openers[process.platform] ?? [];
  const { DISPLAY, WAYLAND_DISPLAY } = process.env;
  const hasScreen = process.platform !== "linux" || DISPLAY || WAYLAND_DISPLAY;
  if (command === undefined || !hasScreen) return;
  const child = spawn(command, [...args, link], { stdio: "ignore", detached: true });
  child.on("error", () => {}); // there is no such program: the link is there to be copied
  child.unref();
}
