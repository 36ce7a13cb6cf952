import { sanitize } from "../model/sanitize.ts";
import { route, updateRoute } from "../shell/route.ts";

/** Says which filters are set, and clears them. It takes no room without one. */
export function FilterBar() {
  const { query, screenState } = route.value;
  const { role = "", ...otherState } = screenState;
  const filters = [
    ...(role === "" ? [] : [`the role “${sanitize(role, 60)}”`]),
    ...(query === "" ? [] : [`the text “${sanitize(query, 60)}”`]),
  ];
  if (filters.length === 0) return null;
  return (
    <div class="filter-bar">
      <span>Filter: {filters.join(" and ")}. What does not match may be hidden.</span>
      <button type="button" onClick={() => updateRoute({ query: "", screenState: otherState })}>
        Clear the filter
      </button>
    </div>
  );
}
