import { render } from "preact";

import { LanguageProvider } from "../ui/preferences";
import "../ui/styles/index.css";
import "./app.css";
import "./cases/cases.css";
import "./console/console.css";
import "./findings/findings.css";
import "./home/home.css";
import "./ledger/ledger.css";
import "./pages/pages.css";
import "./reports/reports.css";
import "./print.css";
import { Shell } from "./shell";

render(
  <LanguageProvider>
    <Shell />
  </LanguageProvider>,
  document.body.appendChild(document.createElement("div")),
);
