import { useEffect, useLayoutEffect } from "preact/hooks";
import { Link } from "../parts/peer.tsx";
import { Skeleton } from "../parts/states.tsx";
import { type Screen, screens } from "../screens/index.ts";
import { serverTrouble, source, view } from "../shell/app.ts";
import { route } from "../shell/route.ts";
import { Help, onKey } from "./help.tsx";
import { TimeBar } from "./time-bar.tsx";
import { TopBar } from "./top-bar.tsx";

/** The links to all screens. */
function Navigation({ current }: { readonly current: string }) {
  const isEmpty = source.value.kind === "none";
  const shown = screens.filter(({ standsAlone }) => standsAlone || !isEmpty);
  const { problems } = view.value;
  return (
    <nav aria-label="Screens">
      <ul>
        {shown.map(({ id, title, key, icon }) => (
          <li key={id}>
            <Link screen={id} current={id === current} to={carried()}>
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

function carried(): { readonly at: number | undefined } {
  return { at: route.value.at };
}

/** The page: navigation, the screen of the route, time. */
export function Frame() {
  const screen = screenOf(route.value.screen);
  // Runs before the first paint, so that early key presses count.
  useLayoutEffect(() => {
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  useEffect(() => {
    document.title = `${screen.title} · mosaik`;
    document.getElementById("title")?.focus({ preventScroll: true });
    const showChosen = (): void => {
      const chosen = document.querySelector("nav [aria-current]");
      chosen?.scrollIntoView({ block: "nearest", inline: "center" });
    };
    showChosen();
    addEventListener("resize", showChosen);
    return () => removeEventListener("resize", showChosen);
  }, [screen.id]);
  // The first attempt to connect takes a moment, in which the connect screen would only flash.
  const isStarting = source.value.kind === "none" && serverTrouble.value === "";
  const Shown = isStarting && screen.id === "connect" ? Skeleton : screen.component;
  return (
    <>
      <a class="skip" href="#main">
        Skip to content
      </a>
      <TopBar />
      <Navigation current={screen.id} />
      <main id="main" tabIndex={-1}>
        <Shown key={screen.id} />
      </main>
      <TimeBar />
      <Help />
    </>
  );
}

/**
 * Finds a screen by its id. Without data, only screens that work without a network are available.
 */
function screenOf(id: string): Screen {
  const [first] = screens;
  if (first === undefined) throw new Error("expected at least one screen");
  const isEmpty = source.value.kind === "none";
  const fallback = isEmpty ? first : screens[1];
  const wanted = screens.find((screen) => screen.id === id) ?? fallback ?? first;
  return isEmpty && !wanted.standsAlone ? first : wanted;
}
