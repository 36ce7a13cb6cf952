import { createCommand, Option } from "@commander-js/extra-typings";
import { joining, parseDuration, parseSize } from "../config/options.ts";
import type { Environment } from "../environment.ts";

function gatewayOptions() {
  return joining(createCommand("gateway"))
    .option("--http <address>", "address of the gateway (default: 127.0.0.1:8080)")
    .option("--token <text>", "bearer token that clients must send (prefer --token-file)")
    .option(
      "--token-file <path>",
      "file with the token, or with one on each line; - for standard input",
    )
    .option("--token-env <name>", "environment variable with the token")
    .option("--body-limit <size>", "largest body of a request (default: 1M)", parseSize)
    .option(
      "--drain-delay <duration>",
      "time for which it still accepts requests after SIGTERM, for a load balancer (default: none)",
      parseDuration,
    )
    .option(
      "--health <address>",
      "serve /healthz and /readyz on this address, such as 127.0.0.1:8081",
    )
    .option(
      "--metrics <address>",
      "serve /metrics for Prometheus on this address, such as 127.0.0.1:9464",
    )
    .addOption(
      new Option("--log-format <format>", "format of the log on stderr (default: text)").choices([
        "text",
        "json",
      ] as const),
    );
}

/** Parsed options of `gateway`. */
export type GatewayFlags = ReturnType<ReturnType<typeof gatewayOptions>["opts"]>;

/** The `gateway` command. */
export function gatewayCommand(environment: Environment) {
  return gatewayOptions()
    .description("serve functions, queues, maps and streams over HTTP, for other languages")
    .argument("<module>", "file that exports the lists functions, queues, maps or streams")
    .action(async (module, options) => {
      const { runGateway } = await import("../gateway.ts");
      await runGateway(environment, module, options);
    });
}
