import { createCommand } from "@commander-js/extra-typings";
import { parseDuration, parseSize, serving } from "../config/options.ts";
import type { Environment } from "../environment.ts";

function gatewayOptions() {
  return serving(createCommand("gateway"))
    .option("--http <address>", "address for the HTTP server (default: 127.0.0.1:8080)")
    .option("--token <text>", "bearer token that clients must send (prefer --token-file)")
    .option("--token-file <path>", "file with one token per line, or - for stdin")
    .option("--token-env <name>", "environment variable that contains the token")
    .option("--body-limit <size>", "maximum size of a request body (default: 1M)", parseSize)
    .option(
      "--drain-delay <duration>",
      "keep accepting requests for this long after SIGTERM, so that a load balancer can react (default: no delay)",
      parseDuration,
    );
}

/** Parsed options of `gateway`. */
export type GatewayFlags = ReturnType<ReturnType<typeof gatewayOptions>["opts"]>;

/** The `gateway` command. */
export function gatewayCommand(environment: Environment) {
  return gatewayOptions()
    .description("expose functions, queues, maps and streams over HTTP")
    .argument("<module>", "module that exports arrays named functions, queues, maps or streams")
    .action(async (module, options) => {
      const { runGateway } = await import("../gateway.ts");
      await runGateway(environment, module, options);
    });
}
