import { render } from "preact";

import { LanguageProvider } from "../ui/preferences";
import "../ui/styles/index.css";
import "./offline.css";
import { Verifier } from "./verifier";

render(
  <LanguageProvider>
    <Verifier />
  </LanguageProvider>,
  document.body.appendChild(document.createElement("div")),
);
