import { render } from "preact";
import { Frame } from "./chrome/frame.tsx";
import { connect, startClock } from "./shell/app.ts";
import { showTheme } from "./shell/preferences.ts";
import { followHistory } from "./shell/route.ts";
import { startTrends } from "./shell/trends.ts";
import "./styles/index.css";

const root = document.getElementById("app");
if (root === null) throw new Error("the document has no element #app");

showTheme();
followHistory();
startClock();
startTrends();
connect();
render(<Frame />, root);
