import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  rmdirSync,
  rmSync,
  statfsSync,
  writeSync,
} from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { systemCodeOf } from "../../errors.ts";
import { type Finding, failed, passed, warning } from "./finding.ts";

/** Free disk space below this is reported. */
const freeBytesMin = 256 * 1024 * 1024;
/**
 * A lower limit on open files is reported, because each connection, log and snapshot needs a file
 * descriptor.
 */
const openFilesMin = 1_024;

/**
 * Checks that WebRTC works, which allows direct connections to browsers. It is an optional
 * dependency.
 */
export async function webrtcCheck(): Promise<Finding> {
  // Our module loads the package and its native code only on first use.
  const loading = import("@mosaik/transport/webrtc").then(({ webrtc }) => webrtc().load());
  const error = await loading.then(
    () => undefined,
    (failure: unknown) => failure,
  );
  if (error === undefined) return passed("webrtc", "WebRTC works");
  const code = systemCodeOf(error);
  if (code === "ERR_MODULE_NOT_FOUND" || code === "MODULE_NOT_FOUND") {
    return passed(
      "webrtc",
      "WebRTC is not installed: browsers connect through WebSockets and relays",
    );
  }
  return warning("webrtc", `WebRTC does not work: ${error}`, "reinstall @libp2p/webrtc");
}

/** Checks that the process may open enough files and sockets for a node with many peers. */
export function filesCheck(): Finding {
  const limit = openFilesMax();
  if (limit === undefined || limit >= openFilesMin) {
    return passed("files", "the limit on open files is high enough");
  }
  const text = `the limit on open files and sockets is only ${limit}`;
  return warning("files", text, "raise the limit: ulimit -n 65536, or LimitNOFILE in systemd");
}

/** The limit on open files, if the platform has one. */
function openFilesMax(): number | undefined {
  Object.assign(process.report, { excludeNetwork: true }); // the report would otherwise resolve the names of all remote addresses
  const { userLimits } = process.report.getReport() as {
    readonly userLimits?: { readonly open_files?: { readonly soft?: unknown } };
  }; // as documented
  const soft = userLimits?.open_files?.soft;
  return typeof soft === "number" ? soft : undefined;
}

/**
 * Checks that an address is free to listen on: `host:port`, or `/ip4/host/tcp/port`.
 *
 * @param excuse - may return a finding that replaces the failure if the port is in use.
 */
export async function listenCheck(
  address: string,
  excuse?: () => Promise<Finding | undefined>,
): Promise<Finding> {
  const [, host, port] =
    /^(?:wss?:\/\/)?([^/\s]+):(\d+)/.exec(address) ??
    /^\/(?:ip4|ip6)\/([^/]+)\/tcp\/(\d+)/.exec(address) ??
    [];
  if (host === undefined)
    return failed(
      "listen",
      `'${address}' is not a valid address`,
      "use HOST:PORT, such as 0.0.0.0:4180",
    );
  const error = await listenError(host.replace(/^\[|\]$/g, ""), Number(port));
  if (error === undefined) return passed("listen", `${address} is free`);
  if (error === "EADDRINUSE") {
    const remedy = "stop the process that uses it, or choose another port";
    return (await excuse?.()) ?? failed("listen", `the port of ${address} is in use`, remedy);
  }
  const text =
    error === "EACCES" ? `this user may not use the port of ${address}` : `${address}: ${error}`;
  return failed("listen", text, "choose another address");
}

function listenError(host: string, port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen(port, host, () => server.close(() => resolve(undefined)));
  });
}

/** Checks that data can be written to a folder, and how much space is left. It leaves no new folder behind. */
export function folderCheck(folder: string): Finding {
  const missing: string[] = [];
  for (let at = folder; !existsSync(at) && at !== dirname(at); at = dirname(at)) missing.push(at);
  try {
    mkdirSync(folder, { recursive: true });
    writeAndRemove(join(folder, ".mosaik-doctor"));
    const { bavail, bsize } = statfsSync(folder);
    const free = bavail * bsize;
    const text = `${folder} is writable, ${Math.round(free / 1_000_000)} MB free`;
    if (free >= freeBytesMin) return passed("disk", text);
    return warning("disk", text, "free some space: group members stop when the disk is full");
  } catch (error) {
    const code = systemCodeOf(error);
    if (code === "ENOSPC")
      return failed("disk", `the disk of ${folder} is full`, "free some space");
    return failed("disk", `${folder} is not writable: ${code}`, "check its owner and mode");
  } finally {
    for (const created of missing) removeIfEmpty(created);
  }
}

function removeIfEmpty(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // It could not be created, or a node has begun to use it.
  }
}

function writeAndRemove(file: string): void {
  const handle = openSync(file, "w", 0o600);
  try {
    writeSync(handle, Buffer.alloc(64 * 1024));
    fsyncSync(handle);
  } finally {
    closeSync(handle);
    rmSync(file, { force: true });
  }
}
