import { useSignal } from "@preact/signals";
import { formatSpan } from "mosaik/internal";
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { peersOf } from "../model/identity.ts";
import { clock, serverTrouble, view } from "../shell/app.ts";
import { StoreOutage } from "./outage.tsx";
import type { SectionState } from "./use-section.ts";

/** Data that is older than this counts as stale, ms. */
const staleMs = 10_000;
const skeletonMs = 200;

/** An empty state with an explanation. */
export function Empty({
  title,
  children,
}: {
  readonly title: string;
  readonly children?: ComponentChildren;
}) {
  return (
    <div class="empty">
      <h2>{title}</h2>
      <p>{children}</p>
    </div>
  );
}

/** A placeholder that appears if loading takes a while. */
export function Skeleton() {
  const late = useSignal(false);
  useEffect(() => {
    const timer = setTimeout(() => {
      late.value = true;
    }, skeletonMs);
    return () => clearTimeout(timer);
  }, []);
  if (!late.value) return null;
  return (
    <div class="skeleton" role="status" aria-label="Loading">
      <span />
      <span />
      <span />
    </div>
  );
}

/** Shows that a section is loading, or why it is not available. */
export function SectionStatus({ section }: { readonly section: SectionState<unknown> }) {
  if (section.state === "waiting") return <Skeleton />;
  if (section.state === "ready") return null;
  const { why, again } = section;
  return (
    <p class="hint">
      {why}{" "}
      {again && (
        <button type="button" onClick={again}>
          Retry
        </button>
      )}
    </p>
  );
}

/**
 * The frame of every screen. It shows if data is missing or stale, or if the network is
 * disconnected. `children` are rendered once there are peers.
 */
export function ScreenFrame({
  title,
  children,
  tools,
  path,
  badge,
}: {
  readonly title: string;
  readonly children: ComponentChildren;
  readonly tools?: ComponentChildren;
  /** Links to the screens that lead to this one. */
  readonly path?: readonly ComponentChildren[];
  /** What stands beside the title, such as a state. */
  readonly badge?: ComponentChildren;
}) {
  const { snapshot } = view.value;
  const peers = peersOf(snapshot);
  useEffect(() => {
    document.title = `${title} · mosaik`;
  }, [title]);
  return (
    <section class="screen" aria-labelledby="title">
      <header class="screen-head">
        {path && (
          <ol class="path" aria-label="Path">
            {path.map((link, at) => (
              <li key={at}>{link}</li>
            ))}
          </ol>
        )}
        <h1 id="title" tabIndex={-1}>
          {title}
        </h1>
        {badge}
        <div class="tools">{tools}</div>
      </header>
      <Notices />
      {peers.length > 0 ? children : <NoNodes />}
    </section>
  );
}

function NoNodes() {
  return (
    <Empty title="No nodes to show">
      The inspector has not found any nodes in this network yet. They will appear here as soon as it
      does.
    </Empty>
  );
}

function Notices() {
  const { snapshot } = view.value;
  const peers = peersOf(snapshot);
  const failed = peers.filter(({ access }) => access?.state === "failed").length;
  const opening = peers.filter(({ access }) => access === undefined).length;
  const heard = Math.max(0, ...peers.map(({ heardAt }) => heardAt));
  const ageMs = clock.value - heard;
  if (snapshot.reach !== "connected") {
    return (
      <div class="notices">
        <p class="notice warning">
          {snapshot.reach === "no-server"
            ? `This page has lost its server. The network may be fine. ${serverTrouble.value}`
            : "The inspector reaches no node. Either its machine is cut off, or every node is down."}{" "}
          {peers.length > 0 && "Showing the last known state."}
        </p>
      </div>
    );
  }
  return (
    <div class="notices">
      <StoreOutage />
      {heard > 0 && ageMs > staleMs && (
        <p class="notice warning">No data for {formatSpan(ageMs)}: the display may be stale.</p>
      )}
      {failed > 0 && (
        <p class="notice">
          {failed} of {peers.length} nodes cannot be inspected: only catalog data is shown for{" "}
          {failed === 1 ? "it" : "them"}.
        </p>
      )}
      {failed === 0 && opening > 0 && (
        <p class="notice">
          Still connecting to {opening} of {peers.length} nodes.
        </p>
      )}
    </div>
  );
}

/** A scrollable region that can be focused with the keyboard. */
export function Scrolled(props: { readonly label: string; readonly children: ComponentChildren }) {
  return (
    <div class="scrolled" role="region" aria-label={props.label} tabIndex={0}>
      {props.children}
    </div>
  );
}
