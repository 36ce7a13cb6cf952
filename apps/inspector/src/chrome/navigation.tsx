import { useEffect, useRef } from "preact/hooks";
import { hasDataNodes, hasMissingDataNodes } from "../model/data.ts";
import { formatCountOf } from "../parts/format.ts";
import { Link } from "../parts/peer.tsx";
import { useRead } from "../parts/use-read.ts";
import { type Screen, screens } from "../screens/index.ts";
import { hasBegun, view } from "../shell/app.ts";

/**
 * The screens whose feature has been seen in use. They stay until the page is reloaded, so that the links do not move
 * while a node restarts or a leader is elected.
 */
const seen = new Set<string>();

const everything = { queues: true, logs: true, locks: true, schedules: true, collections: true };

/** The links to the screens of the features that are in use, and to the current screen. */
export function Navigation({ current }: { readonly current: string }) {
  const isOn = hasDataNodes(view.value.snapshot);
  const stored = useRead("data.features", {}, { everyMs: 5_000, isOn }).value;
  for (const { id, isInUse } of screens) {
    if (!seen.has(id) && (isInUse?.(view.value, stored ?? {}) ?? true)) seen.add(id);
  }
  // A page that is opened during an outage cannot ask the store what it holds, so it lists all that it might hold.
  const isOutage = stored === undefined && hasMissingDataNodes(view.value);
  const isListed = ({ id, isInUse }: Screen): boolean =>
    seen.has(id) || id === current || (isOutage && isInUse?.(view.value, everything) === true);
  const shown = hasBegun.value ? screens.filter(isListed) : [];
  const { problems } = view.value;
  const nav = useRef<HTMLElement>(null);
  useEffect(() => {
    // On a phone the links form a row that is wider than the screen.
    const showCurrent = (): void => {
      const link = nav.current?.querySelector("[aria-current]");
      link?.scrollIntoView({ block: "nearest", inline: "center" });
    };
    showCurrent();
    addEventListener("resize", showCurrent);
    return () => removeEventListener("resize", showCurrent);
  }, [current, shown.length]);
  return (
    <nav ref={nav} aria-label="Screens">
      <ul>
        {shown.map(({ id, title, key, icon }) => (
          <li key={id}>
            <Link screen={id} current={id === current}>
              <svg viewBox="0 0 16 16" aria-hidden="true">
                <path d={icon} />
              </svg>
              <span class="name">{title}</span>
              {id === "overview" && problems.length > 0 && (
                <span class="badge" title={formatCountOf(problems.length, "problem")}>
                  {problems.length}
                </span>
              )}
              {key !== undefined && <kbd>g {key}</kbd>}
            </Link>
          </li>
        ))}
      </ul>
    </nav>
  );
}
