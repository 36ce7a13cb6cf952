import { formatBytes } from "@mosaik/primitives/internal";
import { PublishAction, StreamSampleSection } from "@mosaik/streams/internal";
import { type Signal, useSignal } from "@preact/signals";
import {
  formatSpan,
  isFallingBehind,
  type ObservedProducer,
  type ObservedRefusal,
  type ObservedStream,
  type ObservedSubscription,
} from "mosaik/internal";
import { nameIn } from "../model/identity.ts";
import { itemFilter } from "../model/item-filter.ts";
import { sanitize } from "../model/sanitize.ts";
import { type ConsumerGroup, consumerGroupsOf, slowConsumerRuleOf } from "../model/streams.ts";
import { type Column, countColumn } from "../parts/data-table.tsx";
import { formatClock, formatCount, formatRate } from "../parts/format.ts";
import { NodeActionButton } from "../parts/node-action-button.tsx";
import { MissingProducers } from "../parts/outage.tsx";
import { isPayloadForm, Payload, type PayloadForm, payloadForms } from "../parts/payload.tsx";
import { Link, PeerLink, peerColumn } from "../parts/peer.tsx";
import { ScreenFrame, Scrolled, SectionStatus } from "../parts/states.tsx";
import { HeadedTable } from "../parts/table-section.tsx";
import { SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";
import { view } from "../shell/app.ts";
import { route, setScreenState } from "../shell/route.ts";
import { StreamConsumers } from "./stream-consumers.tsx";

/** Share of a send queue from which on its bar is red. */
const fullShare = 0.95;

const columns: readonly Column<ObservedSubscription>[] = [
  peerColumn("consumer", "Consumer"),
  peerColumn("producer", "Subscribed to"),
  countColumn("rate", "Sent", ({ itemsPerSecond }) => itemsPerSecond, formatRate),
  countColumn("items", "Since subscribing", ({ items }) => items),
  {
    name: "waiting",
    title: "Buffer",
    numeric: true,
    by: ({ waitingItems }) => waitingItems,
    cell: ({ group, waitingItems, waitingMax }) =>
      group !== undefined ? (
        <small>see its group</small>
      ) : (
        <span class="fill">
          {waitingMax > 0 && (
            <meter
              min={0}
              max={waitingMax}
              low={waitingMax / 2}
              high={waitingMax * fullShare}
              optimum={0}
              value={waitingItems}
              aria-label="Share of the send queue in use"
            />
          )}
          {formatCount(waitingItems)}
          {waitingMax > 0 && <small>of {formatCount(waitingMax)}</small>}
        </span>
      ),
  },
  {
    name: "choice",
    title: "Takes",
    by: choiceOf,
    cell: (row) => (
      <>
        <SafeText text={choiceOf(row)} max={80} />
        {row.filter !== undefined && <small> {formatCount(row.filtered ?? 0)} left out</small>}
      </>
    ),
  },
  countColumn("up", "Up for", ({ uptimeMs }) => uptimeMs, formatSpan),
];

/** Among the subscriptions that fall behind, those that lose items are listed first. */
function troubleOf(subscription: ObservedSubscription): number {
  if (!isFallingBehind(subscription)) return 0;
  return subscription.isDropping ? 2 : 1;
}

/** The items that a consumer takes, in words. */
function choiceOf({ filter, lag, group, passive }: ObservedSubscription): string {
  const choices = [
    group === undefined ? "" : `a share, as a member of ${group}`,
    passive ? "only looks (passive)" : "",
    filter ?? "",
    lag ?? "",
  ].filter((choice) => choice !== "");
  return choices.length === 0 ? "all" : choices.join(", ");
}

/** The limits of a producer in words. */
function limitsOf({ egress = {} }: ObservedProducer): string {
  const { bytesPerSecond: all, bytesPerSecondEach: each } = egress;
  const limits = [
    all === undefined ? "" : `${formatBytes(all)}/s to all`,
    each === undefined ? "" : `${formatBytes(each)}/s to each`,
  ].filter((limit) => limit !== "");
  return limits.join(", ") || "none";
}

const producerColumns: readonly Column<ObservedProducer>[] = [
  peerColumn("peer", "Producer"),
  countColumn("sent", "Produced", ({ sequence }) => sequence),
  {
    name: "policy",
    title: "If a consumer is slow",
    by: slowConsumerRuleOf,
    cell: (row) => <SafeText text={slowConsumerRuleOf(row)} max={80} />,
  },
  {
    name: "queue",
    title: "Buffer per consumer or group",
    by: ({ lag }) => lag.maxItems,
    cell: ({ lag }) => `${formatCount(lag.maxItems)} items, ${formatBytes(lag.maxBytes)}`,
  },
  {
    name: "limits",
    title: "Limits",
    by: limitsOf,
    cell: (row) => <SafeText text={limitsOf(row)} max={80} />,
  },
  countColumn("refused", "Refused sends", ({ refusedSends }) => refusedSends),
];

const unacknowledgedOf = ({ members }: ConsumerGroup): number =>
  [...members.values()].reduce((sum, items) => sum + items, 0);

const groupColumns: readonly Column<ConsumerGroup>[] = [
  {
    name: "name",
    title: "Consumer group",
    by: ({ name }) => name,
    cell: ({ name }) => <SafeText text={name} max={40} />,
  },
  {
    name: "members",
    title: "Members and their items",
    by: ({ members }) => members.size,
    cell: ({ members }) =>
      members.size === 0 ? (
        <strong class="bad">none</strong>
      ) : (
        <span class="several">
          {[...members].map(([peer, items]) => (
            <span key={peer}>
              <PeerLink id={peer} snapshot={view.value.snapshot} />{" "}
              <small>{formatCount(items)}</small>
            </span>
          ))}
        </span>
      ),
  },
  countColumn("unacknowledged", "Unacknowledged", unacknowledgedOf),
  {
    name: "waiting",
    title: "Waiting",
    numeric: true,
    by: ({ waitingItems }) => waitingItems,
    cell: ({ waitingItems, waitingBytes }) =>
      `${formatCount(waitingItems)} items, ${formatBytes(waitingBytes)}`,
  },
  countColumn("behind", "Behind by", ({ unfinishedAgeMs }) => unfinishedAgeMs, formatSpan),
  countColumn("lost", "Lost", ({ lost }) => lost),
  countColumn("deadLetters", "Dead letters", ({ deadLetters }) => deadLetters),
  countColumn("required", "Required by producers", ({ requiredBy }) => requiredBy),
];

const refusalColumns: readonly Column<ObservedRefusal>[] = [
  peerColumn("consumer", "Consumer"),
  peerColumn("producer", "Producer"),
  {
    name: "reason",
    title: "Reason",
    by: ({ reason }) => reason,
    cell: ({ reason }) => <SafeText text={reason} />,
  },
  { name: "by", title: "Reported by", by: ({ by }) => by, cell: ({ by }) => by },
];

/** The details of a stream: subscriptions, consumer groups, producers, refusals and sample items. */
export function StreamDetail({ stream }: { readonly stream: ObservedStream }) {
  const title = sanitize(stream.name, 60) || "A stream";
  const { subscriptions, refusals, producers } = stream;
  const groups = consumerGroupsOf(stream);
  const draft = useSignal("{}");
  const pick = (text: string): void => {
    draft.value = text;
  };
  return (
    <ScreenFrame title={title} tools={<Link screen="streams">All streams</Link>}>
      <MissingProducers stream={stream} />
      <StreamConsumers stream={stream} />
      <HeadedTable
        name="subscriptions"
        caption="Subscriptions"
        columns={columns}
        rows={[
          ...subscriptions.toSorted((a, b) => troubleOf(b) - troubleOf(a)),
          ...stream.passiveSubscriptions,
        ]}
        keyOf={({ producer, id }) => `${producer} ${id}`}
      />
      {groups.length > 0 && (
        <HeadedTable
          name="groups"
          caption="Consumer groups"
          columns={groupColumns}
          rows={groups}
          keyOf={({ name }) => name}
        />
      )}
      <HeadedTable
        name="producers"
        caption="Producers"
        columns={producerColumns}
        rows={producers}
        keyOf={({ peer }) => peer}
      />
      {refusals.length > 0 && (
        <HeadedTable
          name="refusals"
          caption="Refused"
          columns={refusalColumns}
          rows={refusals}
          keyOf={({ producer, consumer, consumerId = "" }) =>
            `${producer} ${consumer} ${consumerId}`
          }
        />
      )}
      <Sample stream={stream} onPick={pick} />
      <Publish stream={stream} draft={draft} />
    </ScreenFrame>
  );
}

/** A live sample of the items that pass through a node. */
function Sample({
  stream,
  onPick,
}: {
  readonly stream: ObservedStream;
  /** Called when an item is selected as a template for publishing. */
  readonly onPick: (text: string) => void;
}) {
  const { snapshot } = view.value;
  const through = useSignal("");
  const { as = "" } = route.value.screenState;
  const form: PayloadForm = isPayloadForm(as) ? as : "json";
  const wanted = useSignal("");
  const isPaused = useSignal(false);
  const nodes = [...new Set([...stream.producers, ...stream.consumers].map(({ peer }) => peer))];
  const node = nodes.includes(through.value) ? through.value : (nodes[0] ?? "");
  const section = useSection(
    node,
    StreamSampleSection,
    { stream: stream.id },
    300,
    !isPaused.value,
  );
  const items = section.state === "ready" ? Object.entries(section.value.items) : [];
  const isWanted = itemFilter(wanted.value);
  const shown = items
    .sort(([a], [b]) => Number(b) - Number(a))
    .filter(([, { text = "" }]) => isWanted(text))
    .slice(0, 20);
  return (
    <section class="card" aria-labelledby="sample">
      <header class="screen-head">
        <h2 id="sample">Sample</h2>
        <div class="tools">
          <label>
            Through{" "}
            <select
              value={node}
              onChange={(event) => {
                through.value = event.currentTarget.value;
              }}
            >
              {nodes.map((id) => (
                <option key={id} value={id}>
                  {nameIn(snapshot, id)}
                </option>
              ))}
            </select>
          </label>
          <label>
            As{" "}
            <select
              value={form}
              onChange={(event) => setScreenState("as", event.currentTarget.value, "replace")}
            >
              {payloadForms.map(([value, name]) => (
                <option key={value} value={value}>
                  {name}
                </option>
              ))}
            </select>
          </label>
          <input
            aria-label="Only items that contain this text or match this condition"
            placeholder="text, or n > 3 && id == a"
            value={wanted.value}
            onInput={(event) => {
              wanted.value = event.currentTarget.value;
            }}
          />
          <button
            type="button"
            aria-pressed={isPaused.value}
            onClick={() => {
              isPaused.value = !isPaused.value;
            }}
          >
            {isPaused.value ? "Resume the items" : "Pause the items"}
          </button>
        </div>
      </header>
      <SectionStatus section={section} />
      {section.state === "ready" && (
        <p class="hint">
          {section.value.sensitive
            ? "The stream is marked as sensitive: the content of its items is hidden."
            : `${formatCount(section.value.seen)} items since sampling started.`}
        </p>
      )}
      <Scrolled label="Items, newest first">
        <ol class="log" aria-label="Items, newest first">
          {shown.map(([number, { at, sequence, bytes, text, head }]) => (
            <li key={number}>
              <time>{formatClock(at)}</time>
              <span>
                <small>
                  #{sequence} · {formatBytes(bytes)}
                </small>{" "}
                {text !== undefined && (
                  <button
                    type="button"
                    class="quiet"
                    title="Use as template"
                    aria-label={`Use as template: #${sequence}`}
                    onClick={() => onPick(text)}
                  >
                    <svg viewBox="0 0 16 16" width="14" height="14" aria-hidden="true">
                      <path class="copy" d="M8 2.5v10M4 8.5l4 4 4-4" />
                    </svg>
                  </button>
                )}
                <Payload form={form} text={text} head={head} />
              </span>
            </li>
          ))}
        </ol>
      </Scrolled>
    </section>
  );
}

/** A form that sends an item through a producer, which validates it. */
function Publish({
  stream,
  draft,
}: {
  readonly stream: ObservedStream;
  /** The item to send, as JSON. */
  readonly draft: Signal<string>;
}) {
  const producer = stream.producers[0]?.peer ?? "";
  if (producer === "") return null;
  const who = nameIn(view.value.snapshot, producer);
  return (
    <section class="card" aria-labelledby="publish">
      <h2 id="publish">Publish</h2>
      <NodeActionButton
        peer={producer}
        action={PublishAction}
        input={() => ({ stream: stream.id, item: { json: draft.value } })}
        label="Send an item"
        question={`${who} will send this item to all consumers of ${sanitize(stream.name, 60)}. Continue?`}
        describe={({ outcome }) => outcome}
      >
        <label>
          As JSON{" "}
          <input
            class="json"
            value={draft.value}
            aria-invalid={!isJson(draft.value)}
            spellcheck={false}
            onInput={(event) => {
              draft.value = event.currentTarget.value;
            }}
          />
        </label>
      </NodeActionButton>
    </section>
  );
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
