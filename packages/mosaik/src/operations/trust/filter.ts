// What remains of the reports of a peer that may not keep data.

import { DisappearedSection } from "@mosaik/discovery/internal";
import { GroupsSection } from "@mosaik/groups/internal";
import { isId, sanitizeText, validate } from "@mosaik/primitives/internal";
import {
  DataLost,
  DataNodeSection,
  dataNodeOffer,
  keyspaceMetrics,
  logMetrics,
  PlacementSection,
  queueMetrics,
  spaceOfferKind,
  spaceOfMachine,
} from "@mosaik/store/internal";
import { StreamSampleSection } from "@mosaik/streams/internal";
import type { DiagnosticEvent, Section } from "@mosaik/transport";
import { FilesRemoved, MetricsSection, ProblemsSection } from "@mosaik/transport/internal";
import { withSource } from "../health/format.ts";

/** An untrusted peer, and the ids of the groups about which it has nothing to say. */
export interface Reporter {
  readonly peer: string;
  spaceGroups(): readonly string[];
}

/** The sections that only a data node has. */
export const dataNodeSections: readonly string[] = [DataNodeSection.name, PlacementSection.name];

/** Removes from a section what concerns a key space, and the control characters of the rest. */
export function filterSection(name: string, value: unknown, reporter: Reporter): unknown {
  // It carries the application's data, which must arrive as it is.
  if (name === StreamSampleSection.name) return value;
  return printable(withoutSpaces(name, value, reporter));
}

/** Like {@link filterSection}, for an event. It returns `undefined` if the event concerns a key space. */
export function filterEvent(
  event: DiagnosticEvent,
  reporter: Reporter,
): DiagnosticEvent | undefined {
  return concernsSpace(event, reporter) ? undefined : (printable(event) as DiagnosticEvent); // only texts change
}

/** Even a trusted node remembers the offers of an impostor that has disappeared, so those are removed. */
export function withoutImpostors(name: string, value: unknown): unknown {
  if (name !== DisappearedSection.name) return value;
  return edit(DisappearedSection, value, (gone) =>
    mapValues(gone, (one) =>
      one.mayKeepData === false ? { ...one, offers: withoutDataOffers(one.offers) } : one,
    ),
  );
}

/** Removes the offers by which a node says that it is a data node. */
export function withoutDataOffers<Ids>(offers: Readonly<Record<string, Ids>>): Record<string, Ids> {
  return omit(offers, (kind) => kind === dataNodeOffer.kind || kind === spaceOfferKind);
}

function withoutSpaces(name: string, value: unknown, reporter: Reporter): unknown {
  if (dataNodeSections.includes(name)) return undefined;
  switch (name) {
    case GroupsSection.name:
      // Commands find a group by its name or its id, so an id must not look like a name.
      return edit(GroupsSection, value, (groups) =>
        omit(
          groups,
          (group, { machine }) => !isId(group) || isOfSpace({ group, machine }, reporter),
        ),
      );
    case ProblemsSection.name:
      return edit(ProblemsSection, value, (problems) => ({
        ...problems,
        listed: problems.listed
          .filter((problem) => !concernsSpace(problem, reporter))
          .map((problem) => ({ ...problem, title: withSource(problem.title, reporter.peer) })),
      }));
    case DisappearedSection.name:
      return edit(DisappearedSection, value, (gone) =>
        mapValues(gone, (one) => ({ ...one, offers: withoutDataOffers(one.offers) })),
      );
    case MetricsSection.name:
      return edit(MetricsSection, value, (metrics) =>
        mapValues(omit(metrics, isDataNodeMetric), (metric) => {
          if (metric.label !== "group") return metric;
          const isSpace = (group: string): boolean => isOfSpace({ group }, reporter);
          const distributions = omit(metric.distributions, isSpace);
          return { ...metric, numbers: omit(metric.numbers, isSpace), distributions };
        }),
      );
    default:
      return value;
  }
}

type Facts = Readonly<Record<string, unknown>>;

/** True for a problem or an event that only a data node can know of. */
function concernsSpace(
  { name, facts }: { readonly name: string; readonly facts: Facts },
  reporter: Reporter,
): boolean {
  const isAboutItself = name === DataLost.name || name === FilesRemoved.name;
  return (name.startsWith("data.") && !isAboutItself) || isOfSpace(facts, reporter);
}

function isOfSpace({ group, machine }: Facts, reporter: Reporter): boolean {
  if (typeof machine === "string" && spaceOfMachine(machine) !== undefined) return true;
  return typeof group === "string" && isId(group) && reporter.spaceGroups().includes(group);
}

/** The counters and histograms of queues come from their workers. */
function isDataNodeMetric(name: string): boolean {
  return [keyspaceMetrics, logMetrics, queueMetrics].some((metrics) =>
    Object.values(metrics).some((metric) => metric.name === name && metric.kind === "gauge"),
  );
}

/** Changes the value of a section. An invalid value becomes `undefined`, which no reader accepts either. */
function edit<Value>(
  section: Section<Value>,
  value: unknown,
  change: (value: Value) => Value,
): Value | undefined {
  const checked = validate(section.value, value);
  return checked.ok ? change(checked.value) : undefined;
}

/** Replaces control characters. Unchanged parts keep their identity, by which the inspector compares them. */
function printable(value: unknown): unknown {
  if (typeof value === "string") return sanitizeText(value);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  let isChanged = false;
  const entries = Object.entries(value).map(([key, part]) => {
    const clean = [sanitizeText(key), printable(part)] as const;
    isChanged ||= clean[0] !== key || clean[1] !== part;
    return clean;
  });
  if (!isChanged) return value;
  return Array.isArray(value) ? entries.map(([, part]) => part) : Object.fromEntries(entries);
}

function omit<Value>(
  record: Readonly<Record<string, Value>>,
  isOmitted: (key: string, value: Value) => boolean,
): Record<string, Value> {
  return Object.fromEntries(Object.entries(record).filter(([key, one]) => !isOmitted(key, one)));
}

function mapValues<Value>(
  record: Readonly<Record<string, Value>>,
  change: (value: Value) => Value,
): Record<string, Value> {
  return Object.fromEntries(Object.entries(record).map(([key, one]) => [key, change(one)]));
}
