import type {
  EntryFacts,
  Journal,
  Moment,
  Publication,
  RunFacts,
  SubscriptionFacts,
  WatchFacts,
} from "./journal.ts";
import { settings } from "./plan.ts";

const never = Number.POSITIVE_INFINITY;
const expressions = new Map<string, RegExp>();

/** Whether a subject matches a pattern. It shares no code with the trie that it checks. */
export function matches(pattern: string, subject: string): boolean {
  let expression = expressions.get(pattern);
  if (expression === undefined) {
    const source = pattern.replaceAll(".", "\\.").replaceAll("*", "[^.]+").replace(">", ".+");
    expression = new RegExp(`^${source}$`);
    expressions.set(pattern, expression);
  }
  return expression.test(subject);
}

/** Compares what each subscription was given with what was published. Call it when the story is over. */
export function checkTopics(journal: Journal): string[] {
  const problems = journal.subscriptions.flatMap((subscription) => {
    const { number, run, pattern, reader } = subscription;
    const problem =
      checkOrder(journal, subscription) ??
      checkLosses(journal, subscription) ??
      checkDelays(journal, subscription);
    if (problem === undefined) return [];
    return [`subscription ${number} (${reader}, "${pattern}", run ${run.number}) ${problem}`];
  });
  return [...problems, ...journal.publications.flatMap((message) => checkWait(journal, message))];
}

/** A healthy publisher stops waiting for a stalled subscriber. */
function checkWait(journal: Journal, message: Publication): string[] {
  const { serial, run, called, resolved } = message;
  if (resolved === undefined) return [];
  const waitedMs = resolved.ms - called.ms;
  if (waitedMs <= Math.max(settings.publishMsMax, allowedMs(journal, message))) return [];
  if (!journal.isUndisturbed([run], called.ms, resolved.ms)) return [];
  return [`run ${run.number} waited ${Math.round(waitedMs)} ms to publish message ${serial}`];
}

function checkOrder(journal: Journal, { received }: SubscriptionFacts): string | undefined {
  const latest = new Map<RunFacts | undefined, number>();
  const seen = new Set<number>();
  for (const { serial } of received) {
    const run = journal.publications[serial]?.run;
    const before = latest.get(run) ?? -1;
    if (journal.publications[serial]?.isRefused) return `got message ${serial}, which was refused`;
    if (seen.has(serial)) return `got message ${serial} twice`;
    if (serial < before) return `got message ${serial} after message ${before}`;
    seen.add(serial);
    latest.set(run, serial);
  }
  return undefined;
}

function checkLosses(journal: Journal, subscription: SubscriptionFacts): string | undefined {
  const { run, pattern, called, resolved, closed, missed, unknownLosses } = subscription;
  const received = new Set(subscription.received.map(({ serial }) => serial));
  const absent = journal.publications.filter(
    ({ serial, subject, isRefused }) =>
      matches(pattern, subject) && !received.has(serial) && !isRefused,
  );

  // Messages that were under way when it subscribed may count as missed, but no older ones.
  const missable = absent.filter(
    (message) => message.called.ms >= called.ms || !isPrompt(journal, message, run, called.ms),
  );
  if (missed > missable.length) {
    return `was told of ${missed} missed messages, but only ${missable.length} are absent`;
  }
  const isQuietNetwork =
    journal.disturbances.length === 0 && journal.runs.every((it) => it.ended === undefined);
  if (isQuietNetwork && unknownLosses.length > 0) {
    return "was told of a loss of unknown size, although nothing has failed";
  }
  if (resolved === undefined) return undefined;

  const promised = absent.filter(
    (message) => message.called.step > resolved.step && message.resolved !== undefined,
  );
  const endMs = Math.min(closed?.ms ?? never, run.ended?.ms ?? never);
  if (keepsUp(subscription)) {
    // This includes the messages of a flood, whether or not its publisher has awaited them one by one.
    const lost = promised.find(
      (message) => message.connected.has(run) && isPrompt(journal, message, run, endMs),
    );
    if (lost) return `never got message ${lost.serial} of run ${lost.run.number}, a healthy peer`;
  }
  if (endMs !== never) return undefined;

  const { handle, gaps } = subscription;
  const told = missed + unknownLosses.length;
  if (handle?.missed !== told)
    return `counts ${handle?.missed} missed messages, but was told of ${told}`;
  // Each message carries what was missed before it, so only a loss after the last message may be left over.
  const last = subscription.received.at(-1)?.at;
  // A notice comes at once, while a loop is still taking the messages that arrived before it in the same turn.
  const hasLateLoss = unknownLosses.some(
    ({ step, ms }) =>
      step > (last?.step ?? -1) || (subscription.reader === "loop" && ms === last?.ms),
  );
  const isDropping = !keepsUp(subscription) || absent.some(isNearFlood);
  if (gaps > told || (gaps < told && !hasLateLoss && !isDropping)) {
    return `got messages that tell of ${gaps} missed messages, but was told of ${told}`;
  }

  const firstHeard = new Map<RunFacts | undefined, number>();
  for (const { serial, at } of subscription.received.toReversed()) {
    firstHeard.set(journal.publications[serial]?.run, at.step);
  }
  const untold = promised.filter((message) => {
    if (unknownLosses.some(({ step }) => step > message.called.step)) return false;
    // A publisher that ends before it has reached a subscriber for the first time can tell it nothing.
    if (!firstHeard.has(message.run) && message.run.ended !== undefined) return false;
    if (hasEndedOutOfReach(journal, subscription, message.run)) return false;
    return message.connected.has(run) || firstHeard.has(message.run);
  });
  if (untold.length <= missed) return undefined;
  const [first] = untold;
  return `lost ${untold.length} messages, first ${first?.serial} of run ${first?.run.number}, but was told of ${missed}`;
}

/**
 * True if the last that a subscription heard of a run, which has ended since, was that it is out of reach. That notice
 * also stands for what the run published afterwards, because nobody is left to tell of it.
 */
function hasEndedOutOfReach(
  journal: Journal,
  { received, unknownLosses }: SubscriptionFacts,
  run: RunFacts,
): boolean {
  const last = received.findLast(({ serial }) => journal.publications[serial]?.run === run);
  if (run.ended === undefined || last === undefined) return false;
  return unknownLosses.some(({ step, publisher }) => publisher === run.peer && step > last.at.step);
}

/** No reader, however slow or hostile, and no fault of a third process may delay a message between healthy processes. */
function checkDelays(journal: Journal, subscription: SubscriptionFacts): string | undefined {
  if (!keepsUp(subscription)) return undefined;
  for (const { serial, at } of subscription.received) {
    const message = journal.publications[serial];
    if (message === undefined || !message.connected.has(subscription.run)) continue;
    // A loop cannot begin before `subscribe` has resolved.
    const delayMs = at.ms - Math.max(message.called.ms, subscription.resolved?.ms ?? 0);
    if (
      delayMs > allowedMs(journal, message) &&
      isPrompt(journal, message, subscription.run, never)
    ) {
      return `got message ${serial} of run ${message.run.number} after ${Math.round(delayMs)} ms`;
    }
  }
  return undefined;
}

/** The queue for a node that a fault has stalled may be full then. */
function isNearFlood({ run, called }: Publication): boolean {
  return Math.abs(called.ms - (run.recklessMs ?? never)) < settings.promptMs;
}

function keepsUp({ reader }: SubscriptionFacts): boolean {
  return reader !== "slow" && reader !== "stuck";
}

/** The first messages of a run may wait for a peer that does not answer. */
function allowedMs(journal: Journal, { run, called }: Publication): number {
  const firstMs = run.firstPublishMs ?? called.ms;
  const isEarly = called.ms < firstMs + settings.callMsMax;
  const attachedMs = firstMs + settings.promptMs;
  const hasAbsentPeers =
    !journal.isCalm(firstMs, attachedMs) ||
    journal.runs.some((other) => other !== run && (other.ended?.ms ?? never) < attachedMs);
  return isEarly && hasAbsentPeers ? settings.callMsMax : settings.promptMs;
}

/** True if a message had all the time that it needs to reach a run before `byMs`, with both ends healthy. */
function isPrompt(journal: Journal, message: Publication, to: RunFacts, byMs: number): boolean {
  const { run, called } = message;
  const dueMs = called.ms + allowedMs(journal, message);
  return (
    dueMs < byMs &&
    (run.ended === undefined || run.ended.ms > dueMs || isFlushedByClose(journal, message)) &&
    journal.isUndisturbed([run, to], called.ms, dueMs)
  );
}

/** A node that closes sends what it has published. */
function isFlushedByClose(journal: Journal, message: Publication): boolean {
  return !message.run.wasKilled && allowedMs(journal, message) === settings.promptMs;
}

/** The entries that a watch or a list has shown: the revision of each, by its serial. */
type View = ReadonlyMap<number, number>;

/** Checks what a watch that keeps up shows at this moment. */
export function checkWatch(journal: Journal, watch: WatchFacts, now: Moment): string | undefined {
  const { number, run, pattern, view, resolved } = watch;
  const sinceMs = now.ms - settings.promptMs;
  if (resolved === undefined || resolved.ms > sinceMs) return undefined;
  const isBefore = (moment: Moment | undefined): boolean => (moment?.ms ?? never) < sinceMs;
  const problem = checkView(journal, run, pattern, view, sinceMs, isBefore, () => true);
  return problem && `watch ${number} ("${pattern}", run ${run.number}) ${problem}`;
}

/** Checks the result of `list`. It must reflect whatever healthy peers had done before the call. */
export function checkList(
  journal: Journal,
  call: {
    readonly run: RunFacts;
    readonly pattern: string;
    readonly called: Moment;
    readonly connected: ReadonlySet<RunFacts>;
  },
  view: View,
): string | undefined {
  const { run, pattern, called, connected } = call;
  const isBefore = (moment: Moment | undefined): boolean => (moment?.step ?? never) < called.step;
  const isAsked = (owner: RunFacts): boolean => connected.has(owner);
  const problem = checkView(journal, run, pattern, view, called.ms, isBefore, isAsked);
  return problem && `the list of "${pattern}" in run ${run.number} ${problem}`;
}

/** `isBefore` tells whether the view must reflect something that happened at a moment. */
function checkView(
  journal: Journal,
  viewer: RunFacts,
  pattern: string,
  view: View,
  sinceMs: number,
  isBefore: (moment: Moment | undefined) => boolean,
  isAsked: (owner: RunFacts) => boolean,
): string | undefined {
  const nowMs = journal.now().ms;
  const problemOf = ({
    serial,
    run,
    subject,
    revisions,
    closed,
  }: EntryFacts): string | undefined => {
    const shown = view.get(serial);
    if (shown === undefined && (closed !== undefined || run.ended !== undefined)) return;
    const isHealthy = journal.isUndisturbed([viewer, run], sinceMs, nowMs);
    if (shown !== undefined && run.ended !== undefined) {
      const goneMs = nowMs - run.ended.ms;
      const isOverdue = goneMs > (isHealthy ? settings.promptMs : settings.ghostMsMax);
      if (isOverdue && journal.isUndisturbed([viewer], sinceMs, nowMs))
        return `has a ghost: entry ${serial} of run ${run.number}, which ended ${Math.round(goneMs)} ms ago`;
    }
    if (!isHealthy || run.ended !== undefined || !isAsked(run)) return;
    if (shown === undefined) {
      const isMissing = isBefore(revisions[0]) && matches(pattern, subject);
      return isMissing ? `lacks entry ${serial} of run ${run.number}` : undefined;
    }
    if (isBefore(closed)) return `still has entry ${serial}, which was closed`;
    if (isBefore(revisions[shown + 1])) return `has old metadata of entry ${serial}`;
    return undefined;
  };
  for (const entry of journal.entries) {
    const problem = problemOf(entry);
    if (problem !== undefined) return problem;
  }
  return undefined;
}
