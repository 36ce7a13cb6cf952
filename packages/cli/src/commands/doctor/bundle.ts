import { writeFileSync } from "node:fs";
import { arch, platform, release } from "node:os";
import { resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { isMosaikError } from "@mosaik/primitives";
import { formatBytes } from "@mosaik/primitives/internal";
import type { DiagnosticEvent, DiagnosticsClient, MissedEvents } from "@mosaik/transport";
import { LogsSection, MetricsSection } from "@mosaik/transport/internal";
import { readReport } from "mosaik/operations";
import type { InspectFlags } from "../../config/options.ts";
import { readSecret } from "../../config/secrets.ts";
import type { Environment } from "../../environment.ts";
import { systemCodeOf, unwritable } from "../../errors.ts";
import { inspectablePeers, inspectNodes, readKeyOf } from "../../network/inspect.ts";
import { withNode } from "../../network/join.ts";
import { Printer } from "../../output/printer.ts";
import { redacted } from "../../output/stderr-log.ts";
import { version } from "../../version.ts";

/** Options of `debug bundle`. */
export type BundleOptions = InspectFlags & { readonly out?: string | undefined };

/**
 * The maximum number of events to read from each node, and how many milliseconds to wait for the
 * next event.
 */
const eventsMax = 5_000;
const eventsQuietMs = 300;

/**
 * Writes versions, options and the diagnostics of all nodes that allow inspection to one file, for
 * bug reports. The file has no secrets, keys, invites, stream items or log entries.
 */
export async function bundle(environment: Environment, options: BundleOptions): Promise<void> {
  const printer = new Printer(environment, options);
  const secrets = await secretsOf(environment, options);
  const file = resolve(environment.cwd, options.out ?? "mosaik-bundle.json.gz");
  await withNode(environment, options, async (session) => {
    const { node } = session;
    const peers = [node.peer, ...inspectablePeers(node)];
    const init = {
      readKey: await readKeyOf(environment, options),
      signal: session.signal,
      deadlineOfEach: () => session.deadline,
    };
    const results = await inspectNodes(node, peers, init, readAll);
    const nodes = [...results].map(([peer, result]) =>
      result.ok
        ? result.value
        : { peer, silent: isMosaikError(result.error) ? result.error.code : "failed" },
    );
    const content = redacted(
      {
        v: 1,
        madeAt: new Date().toISOString(),
        cli: version,
        system: { node: process.version, platform: platform(), release: release(), arch: arch() },
        options,
        nodes,
      },
      secrets,
    );
    const packed = gzipSync(JSON.stringify(content));
    write(file, packed);
    const inspected = nodes.filter((one) => !("silent" in one)).length;
    const facts = {
      file,
      bytes: packed.byteLength,
      nodes: nodes.length,
      silent: nodes.length - inspected,
    };
    printer.one(
      facts,
      () => [
        [
          {
            text: `${file}: ${formatBytes(packed.byteLength)}, ${inspected} of ${nodes.length} nodes`,
          },
        ],
        [{ text: "check its content before you send it: gunzip --stdout" }],
      ],
      file,
    );
  });
}

async function readAll(inspection: DiagnosticsClient, signal: AbortSignal) {
  const report = await readReport(inspection, { signal });
  const options = { signal };
  return {
    ...report,
    metrics: await inspection.read(MetricsSection, options),
    ...(inspection.sections.has(LogsSection.name)
      ? { logs: await inspection.read(LogsSection, options) }
      : {}),
    events: await eventsOf(inspection, signal),
  };
}

async function eventsOf(inspection: DiagnosticsClient, signal: AbortSignal) {
  const events: (DiagnosticEvent | MissedEvents)[] = [];
  const quiet = new AbortController();
  const end = (): void => quiet.abort();
  let timer = setTimeout(end, eventsQuietMs);
  for await (const event of inspection.events({
    signal: AbortSignal.any([signal, quiet.signal]),
  })) {
    events.push(event);
    clearTimeout(timer);
    timer = setTimeout(end, eventsQuietMs);
    if (events.length >= eventsMax) break;
  }
  clearTimeout(timer);
  return events;
}

/** The values of all secrets that the options refer to. */
async function secretsOf(environment: Environment, options: BundleOptions): Promise<string[]> {
  const { secret: text, secretFile: file, secretEnv: env } = options;
  const found = [
    // Standard input can be read only once, and its content is not among the options.
    file === "-" ? undefined : await readSecret(environment, { text, file, env }),
    await readKeyOf(environment, options),
  ];
  return found.flatMap((secret) => secret?.split(/[\s,]+/).filter(Boolean) ?? []); // several, while one is changed
}

function write(file: string, content: Uint8Array): void {
  try {
    writeFileSync(file, content, { mode: 0o600 });
  } catch (cause) {
    throw unwritable(file, systemCodeOf(cause), cause);
  }
}
