import { render } from "preact";
import { Frame } from "./chrome/frame.tsx";
import { connect } from "./shell/app.ts";
import { showTheme } from "./shell/preferences.ts";
import { followHistory } from "./shell/route.ts";
import { startTrends } from "./shell/trends.ts";
import "./styles/index.css";

const root = document.getElementById("app");
if (root === null) throw new Error("the document has no element #app");

showTheme();
followHistory();
startTrends();
connect();
render(<Frame />, root);
