import { Link } from "../parts/peer.tsx";
import { screens } from "../screens/index.ts";
import { source, view } from "../shell/app.ts";

/**
 * The screens whose feature has been seen in use. They stay until the page shows another network or recording, so that
 * the links do not move while a node restarts or a leader is elected.
 */
const seen = { source: source.value, screens: new Set<string>() };

/** The links to the screens of the features that are in use, and to the current screen. */
export function Navigation({ current }: { readonly current: string }) {
  if (seen.source !== source.value) {
    seen.source = source.value;
    seen.screens.clear();
  }
  for (const { id, isInUse } of screens) {
    if (!seen.screens.has(id) && (isInUse?.(view.value) ?? true)) seen.screens.add(id);
  }
  const isEmpty = source.value.kind === "none";
  const shown = screens.filter(({ id, standsAlone }) =>
    isEmpty ? standsAlone : seen.screens.has(id) || id === current,
  );
  const { problems } = view.value;
  return (
    <nav aria-label="Screens">
      <ul>
        {shown.map(({ id, title, key, icon }) => (
          <li key={id}>
            <Link screen={id} current={id === current}>
              <svg viewBox="0 0 16 16" aria-hidden="true">
                <path d={icon} />
              </svg>
              <span class="name">{title}</span>
              {id === "overview" && problems.length > 0 && (
                <span class="badge" title={`${problems.length} problems`}>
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
