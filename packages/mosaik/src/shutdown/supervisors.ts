/**
 * The signals with which this process may be asked to stop for a deploy. pm2 and Fly send SIGINT by default. Everywhere
 * else that signal is Ctrl-C, which must end a script at once.
 */
export function stopSignals(): readonly NodeJS.Signals[] {
  const { env } = process;
  // A child process inherits the variables of pm2, but not its channel. The option `instance_var` renames the first.
  const isUnderPm2 = (env["NODE_APP_INSTANCE"] ?? env["pm_id"]) !== undefined && "send" in process;
  if (!isUnderPm2 && env["FLY_MACHINE_ID"] === undefined) return ["SIGTERM"];
  // The shell of `fly ssh console` has the variables too. Reading `process.stdin` would open that stream.
  return process.getBuiltinModule("tty").isatty(0) ? ["SIGTERM"] : ["SIGTERM", "SIGINT"];
}
