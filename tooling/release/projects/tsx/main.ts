import { runScenario } from "./scenario";

void runScenario().then(console.log);
