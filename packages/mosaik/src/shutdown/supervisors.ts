/**
 * The signals with which this process may be asked to stop for a deploy. pm2 and Fly send SIGINT by default. Everywhere
 * else that signal is Ctrl-C, which must end a script at once.
 */
export function stopSignals(): readonly NodeJS.Signals[] {
  const { env } = process;
  // pm2 signals all processes that inherit these, such as the child of `npm start`. Its `instance_var` renames the first.
  const isUnderPm2 = (env["NODE_APP_INSTANCE"] ?? env["pm_id"]) !== undefined;
  if (!isUnderPm2 && env["FLY_MACHINE_ID"] === undefined) return ["SIGTERM"];
  // A shell, such as that of `fly ssh console`, may have the variables too. Reading `process.stdin` would open that stream.
  return process.getBuiltinModule("tty").isatty(0) ? ["SIGTERM"] : ["SIGTERM", "SIGINT"];
}
