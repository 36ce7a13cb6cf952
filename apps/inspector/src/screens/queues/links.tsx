import type { ComponentChildren } from "preact";
import { Link } from "../../parts/peer.tsx";
import { SafeText } from "../../parts/text.tsx";

/** Says which job is meant. */
export interface JobPlace {
  readonly queue: string;
  readonly id: string;
}

/** A link to a queue. `show` chooses its tab, or a group of its failures. */
export function QueueLink(props: {
  readonly queue: string;
  readonly show?: Readonly<Record<string, string>>;
  readonly current?: boolean;
  readonly children?: ComponentChildren;
}) {
  const { queue, show = {}, current = false, children } = props;
  return (
    <Link screen="queues" to={{ selected: queue, screenState: show }} current={current}>
      {children ?? <SafeText text={queue} max={60} />}
    </Link>
  );
}

/** A link to a job. Without children, it names the job and its queue. */
export function JobLink({
  queue,
  id,
  children,
}: JobPlace & { readonly children?: ComponentChildren }) {
  return (
    <QueueLink queue={queue} show={{ job: id }}>
      {children ?? (
        <>
          <SafeText text={id} max={80} /> in <SafeText text={queue} max={60} />
        </>
      )}
    </QueueLink>
  );
}

/** The state of a job, a step, an attempt or a queue, in its colour. */
export function State({ of }: { readonly of: string }) {
  return <span class={`state-label is-${of}`}>{of}</span>;
}
