// The frame of every page.

import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";

import { COMMON_TEXT } from "../text/common";
import { CONSOLE_WORDING } from "../text/console-wording";
import { SHELL_TEXT } from "../text/shell";
import { Icon } from "../ui/icon";
import { Bureau, Quoted, SurroundingsContext } from "../ui/inline";
import { Fact, Facts, Masthead, Title } from "../ui/layout";
import { useText, WordingContext } from "../ui/preferences";
import { Notice, Unproven } from "../ui/status";
import { stored } from "../ui/storage";
import { useLoad } from "../ui/use-load";
import type { Load } from "../ui/use-load";
import { bureauCode, toHex } from "../verifier";
import { CasesPage } from "./cases/page";
import { Computed } from "./computed";
import { Account } from "./console/account";
import { SignedInPage, SignedOutPage, SignOutButton } from "./console/login";
import { problemOf } from "./data/api";
import type { ProblemClass } from "./data/api";
import { DirectoryContext, useDirectoryOf } from "./data/directory";
import { Ledger, LedgerContext } from "./data/ledger";
import { Download } from "./download";
import { FindingsPage } from "./findings/page";
import { InboxPage } from "./inbox/page";
import { Loaded } from "./loaded";
import { Navigation } from "./navigation";
import { OverviewPage } from "./overview/page";
import { AuthorisationPage, LicencePage } from "./pages/history";
import { RecordPage } from "./pages/record";
import { ProposalsPage } from "./proposals/page";
import { EffectivenessPage } from "./reports/effectiveness";
import { ReconciliationPage } from "./reports/reconciliation";
import { ReviewPage } from "./review/page";
import { parseLeafIndex, targetHref, useRoute } from "./route";
import type { Route } from "./route";
import { SearchPage } from "./search/page";
import { WriteHost } from "./write/host";

function Page({ route: { page, subject, params, visit } }: { route: Route }): JSX.Element {
  const text = useText(SHELL_TEXT);
  useLayoutEffect(() => {
    if (visit === 0) return;
    scrollTo(0, 0);
    (document.querySelector<HTMLElement>("[data-result]") ?? document.querySelector("h1"))?.focus();
  }, []);
  const index = parseLeafIndex(subject);
  if (page === "") return <OverviewPage />;
  if (page === "findings") return <FindingsPage params={params} />;
  if (page === "inbox") return <InboxPage params={params} />;
  if (page === "cases") return <CasesPage params={params} />;
  if (page === "review") return <ReviewPage params={params} />;
  if (page === "search") return <SearchPage params={params} />;
  if (page === "reconciliation") return <ReconciliationPage params={params} />;
  if (page === "effectiveness") return <EffectivenessPage params={params} />;
  if (page === "proposals") return <ProposalsPage />;
  if (page === "signed-in") return <SignedInPage />;
  if (page === "record" && index !== undefined) return <RecordPage index={index} />;
  if (page === "authorisation" && index !== undefined) return <AuthorisationPage index={index} />;
  if (page === "licence" && subject) return <LicencePage licence={subject} />;
  return <Title text={text.noPage}>{text.noPageDetail}</Title>;
}

function Footer({ ledger: { trust, context } }: { ledger: Ledger }): JSX.Element {
  const [text, common] = [useText(SHELL_TEXT), useText(COMMON_TEXT)];
  return (
    <footer>
      <Facts>
        <Fact name={common.ledgerId}>
          <code>{toHex(trust.ledgerId)}</code>
        </Fact>
      </Facts>
      <p>
        <Unproven /> {text.legend} <Computed /> {text.computedLegend}
      </p>
      <div class="actions">
        <Download file={() => ({ name: "trust.json", content: context.trust })} label={text.trustFile} />
        <a class="button" href="/verifier.html" download="muniment-verifier.html">
          <Icon name="download" /> {text.offlineVerifier}
        </a>
      </div>
    </footer>
  );
}

interface SessionProps {
  route: Route;
  onSignedOut: () => void;
}

function Identity({
  ledger: { trust, context },
  onSignedOut,
}: {
  ledger: Ledger;
  onSignedOut: () => void;
}): JSX.Element {
  const [text, common] = [useText(SHELL_TEXT), useText(COMMON_TEXT)];
  return (
    <>
      <p class="identity">
        <span>
          {common.ledger} <Quoted text={trust.origin} />
        </span>{" "}
        <span>
          {text.context}{" "}
          {context.console && context.bureau !== null ? (
            <span class="quoted">
              <Bureau number={context.bureau} />
            </span>
          ) : (
            <Quoted text={context.name} />
          )}
        </span>
        {context.console && <Account staff={context.console} onSignedOut={onSignedOut} />}
      </p>
      {context.stale && (
        <Notice tone="warning" title={text.stale}>
          <p>{text.staleDetail}</p>
        </Notice>
      )}
    </>
  );
}

function OpenLedger({ ledger, route, onSignedOut }: SessionProps & { ledger: Ledger }): JSX.Element {
  const [text, directory] = [useText(SHELL_TEXT), useDirectoryOf(ledger)];
  const surroundings = useMemo(
    () => ({
      bureauCode: (bureau: number) => bureauCode(ledger.trust, bureau),
      titles: directory.titles,
      hidesBureauCodes: true,
      href: targetHref,
    }),
    [directory],
  );
  return (
    <LedgerContext.Provider value={ledger}>
      <DirectoryContext.Provider value={directory}>
        <SurroundingsContext.Provider value={surroundings}>
          <main id="content">
            <Identity ledger={ledger} onSignedOut={onSignedOut} />
            <WriteHost>
              <Page key={route.visit} route={route} />
            </WriteHost>
            {directory.retry && (
              <p class="actions muted" role="status">
                {text.noTitles}
                <button type="button" onClick={directory.retry}>
                  {text.retry}
                </button>
              </p>
            )}
          </main>
          <Footer ledger={ledger} />
        </SurroundingsContext.Provider>
      </DirectoryContext.Provider>
    </LedgerContext.Provider>
  );
}

function Session({ load, ...props }: SessionProps & { load: Load<Ledger> }): JSX.Element {
  const { product } = useText(SHELL_TEXT);
  if (load.state === "ready") return <OpenLedger ledger={load.value} {...props} />;
  return (
    <main id="content">
      <Title text={product} />
      <Loaded load={load}>{() => null}</Loaded>
      {failureOf(load) === "unlisted" && (
        <p class="actions">
          <SignOutButton onSignedOut={props.onSignedOut} />
        </p>
      )}
    </main>
  );
}

function failureOf(load: Load<Ledger>): ProblemClass | undefined {
  return load.state === "failed" ? problemOf(load.error).class : undefined;
}

/** Until the server has said which it is, the console is the one that needs no token. */
function isConsole(load: Load<Ledger>): boolean {
  if (load.state === "ready") return Boolean(load.value.context.console);
  return failureOf(load) !== "token" && stored("token") === undefined;
}

function Header({ children }: { children: ComponentChildren }): JSX.Element {
  return <Masthead product={useText(SHELL_TEXT).product}>{children}</Masthead>;
}

function Frame({ route }: { route: Route }): JSX.Element {
  const load = useLoad((signal) => Ledger.open(signal));
  const [isSignedOut, setSignedOut] = useState(false);
  const isAdmitted = !isSignedOut && failureOf(load) !== "unlisted";
  return (
    <WordingContext.Provider value={isConsole(load) ? CONSOLE_WORDING : undefined}>
      <Header>{isAdmitted && <Navigation current={route.page} isConsole={isConsole(load)} />}</Header>
      {isSignedOut ? (
        <SignedOutPage />
      ) : (
        <Session load={load} route={route} onSignedOut={() => setSignedOut(true)} />
      )}
    </WordingContext.Provider>
  );
}

export function Shell(): JSX.Element {
  const route = useRoute();
  return <Frame key={route.session} route={route} />;
}
