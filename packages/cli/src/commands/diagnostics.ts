import { createCommand, Option } from "@commander-js/extra-typings";
import { acting, collect, inspecting, parseDuration } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `status` command. */
export function statusCommand(environment: Environment) {
  return inspecting(createCommand("status"))
    .description("show the health of the network in one line; exits with 7 if it has a problem")
    .option(
      "--metrics <address>",
      "serve the network's problems as Prometheus metrics on this address, such as 127.0.0.1:9465",
    )
    .action(async (options) => {
      const { showStatus } = await import("../status.ts");
      await showStatus(environment, options);
    });
}

/** The `top` command. */
export function topCommand(environment: Environment) {
  return inspecting(createCommand("top"))
    .description("show a live dashboard of peers, streams and groups")
    .option("--every <duration>", "refresh interval (default: 1s)", parseDuration)
    .action(async (options) => {
      const { top } = await import("../top/top.ts");
      await top(environment, options);
    });
}

/** The `events` command. */
export function eventsCommand(environment: Environment) {
  return inspecting(createCommand("events"))
    .description("stream events from all nodes (Ctrl-C to stop)")
    .option(
      "--kind <start>",
      "only events whose name has this prefix, such as group or peer.departed; repeatable",
      collect,
    )
    .option("--old", "also print the recent events that the nodes have kept")
    .action(async (options) => {
      const { followEvents } = await import("../events.ts");
      await followEvents(environment, options);
    });
}

/** The `doctor` command. */
export function doctorCommand(environment: Environment) {
  return inspecting(createCommand("doctor"))
    .description("check this machine and the network for problems; exits with 7 if there are any")
    .option("--dir <path>", "also check that data can be stored in this folder")
    .action(async (options) => {
      const { doctor } = await import("../doctor/doctor.ts");
      await doctor(environment, options);
    });
}

/** The `inspect` command. */
export function inspectCommand(environment: Environment) {
  return acting(createCommand("inspect"))
    .description("open the inspector in a browser")
    .option("--port <address>", "local address to serve it on (default: 127.0.0.1:4181)")
    .option("--page <folder>", "serve a different build of the inspector from this folder")
    .option("--no-open", "print the URL without opening a browser")
    .action(async (options) => {
      const { inspect } = await import("../inspector/inspect.ts");
      await inspect(environment, options);
    });
}

/** The `metrics` command. */
export function metricsCommand(environment: Environment) {
  return inspecting(createCommand("metrics"))
    .description("print the metrics of nodes in Prometheus format")
    .argument("[id]", "node's name, id or id prefix (default: all nodes)")
    .addOption(
      new Option(
        "--generate <what>",
        "print a dashboard definition instead of the metrics",
      ).choices(["grafana"] as const),
    )
    .action(async (peer, options) => {
      if (options.generate !== undefined) {
        const { printDashboard } = await import("../metrics/grafana.ts");
        return printDashboard(environment);
      }
      const { scrape } = await import("../metrics/scrape.ts");
      await scrape(environment, peer, options);
    });
}

/** The `debug` command. */
export function debugCommand(environment: Environment) {
  return createCommand("debug")
    .description("collect data for bug reports")
    .addCommand(bundle(environment));
}

function bundle(environment: Environment) {
  return inspecting(createCommand("bundle"))
    .description("write the diagnostics of all nodes to a file, without secrets")
    .option("--out <file>", "output file (default: mosaik-bundle.json.gz)")
    .action(async (options) => {
      const { bundle } = await import("../doctor/bundle.ts");
      await bundle(environment, options);
    });
}
