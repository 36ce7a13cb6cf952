import { createCommand, Option } from "@commander-js/extra-typings";
import { collect, inspecting, parseDuration, printing, revoking } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `keygen` command. */
export function keygenCommand(environment: Environment) {
  return printing(createCommand("keygen"))
    .description("generate a node key, a group key or a network secret")
    .option("--out <path>", "file to write the key to (mode 600); prints the peer id")
    .option("--group", "generate a group key")
    .option("--renew <path>", "generate a group's next key from the file with its current key")
    .option("--network-secret", "generate a network secret; also suitable as a read key")
    .addOption(
      new Option("--format <format>", "format of a node key")
        .choices(["hex", "base64", "libp2p"] as const)
        .default("hex" as const),
    )
    .action(async (options) => {
      const { keygen } = await import("../keys.ts");
      await keygen(environment, options);
    });
}

/** The `id` command. */
export function idCommand(environment: Environment) {
  return printing(createCommand("id"))
    .description("print the id of a network, a stream or a peer")
    .argument("<kind>", "network, stream or peer")
    .argument("<name>", "the name; for a peer, its key file, or - for stdin")
    .action(async (kind, name, options) => {
      const { printId } = await import("../keys.ts");
      await printId(environment, { kind, name }, options);
    });
}

/** The `ticket` command. */
export function ticketCommand(environment: Environment) {
  return createCommand("ticket")
    .description("issue, revoke and verify tickets (EdDSA JWTs), and create invites")
    .addCommand(issue(environment))
    .addCommand(revoke(environment))
    .addCommand(verify(environment))
    .addCommand(inspect(environment))
    .addCommand(invite(environment));
}

function issue(environment: Environment) {
  return printing(createCommand("issue"))
    .description("issue a ticket to a peer")
    .option("--issuer-key <path>", "issuer's key file, created by keygen, or - for stdin")
    .option("-n, --network <name>", "name or invite of the network in which the ticket is valid")
    .option("--context <name>", "use the network of this saved context")
    .option("--sub <peer>", "peer that may use the ticket")
    .option("--any", "let any peer use the ticket")
    .option("--class <name>", "ticket class that access rules check, such as join")
    .option(
      "--grant <grant>",
      "permission for shared data, such as add:queue:emails; repeatable",
      collect,
    )
    .option("--ttl <duration>", "how long the ticket is valid (default: 1h)", parseDuration)
    .option("--claims <json>", "additional claims as a JSON object")
    .action(async (options) => {
      const { printNewTicket } = await import("../tickets.ts");
      await printNewTicket(environment, options);
    });
}

function revoke(environment: Environment) {
  return revoking(createCommand("revoke"))
    .description("revoke a ticket on all nodes before it expires")
    .argument("<ticket>", "the ticket or its id, or - for stdin")
    .action(async (ticket, options) => {
      const { revokeTicket } = await import("../revoke.ts");
      await revokeTicket(environment, ticket, options);
    });
}

function verify(environment: Environment) {
  return printing(createCommand("verify"))
    .description(
      "check the signature, lifetime, class and peer of a ticket; exits with 6 if it is not valid",
    )
    .argument("<token>", "the ticket, or - for stdin")
    .option("--key <id>", "issuer's peer id, or a file that contains it")
    .option("--jwks <url>", "URL of the issuers' JWK set")
    .option("--peer <id>", "peer that presents the ticket")
    .option("--class <name>", "class that the ticket must have")
    .option(
      "-t, --timeout <duration>",
      "time limit for fetching the JWK set (default: 10s)",
      parseDuration,
    )
    .action(async (token, options) => {
      const { verifyTicket } = await import("../tickets.ts");
      await verifyTicket(environment, token, options);
    });
}

function inspect(environment: Environment) {
  return printing(createCommand("inspect"))
    .description("decode a ticket or an invite without verifying it")
    .argument("<token>", "the ticket or invite, or - for stdin")
    .action(async (token, options) => {
      const { inspectTicket } = await import("../tickets.ts");
      await inspectTicket(environment, token, options);
    });
}

function invite(environment: Environment) {
  return inspecting(createCommand("invite"))
    .description("create an invite to the network; invites do not expire")
    .option("--with-secret", "include the network secret: anyone who has the invite can join")
    .option("--with-read-key", "include the read key: anyone who has the invite can inspect nodes")
    .action(async (options) => {
      const { writeInvite } = await import("../tickets.ts");
      await writeInvite(environment, options);
    });
}
