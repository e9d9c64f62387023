// The frame of every page.

import type { ComponentChildren, JSX } from "preact";
import { useMemo, useState } from "preact/hooks";

import { COMMON_TEXT } from "../text/common";
import { CONSOLE_WORDING } from "../text/console-wording";
import { SHELL_TEXT } from "../text/shell";
import { Icon } from "../ui/icon";
import { Bureau, Joined, Named, Quoted, SurroundingsContext } from "../ui/inline";
import { Fact, Facts, Masthead, Title } from "../ui/layout";
import { useText, WordingContext } from "../ui/preferences";
import { Notice, Status } from "../ui/status";
import { stored } from "../ui/storage";
import { formatTime } from "../ui/time";
import { useLoad } from "../ui/use-load";
import type { Load } from "../ui/use-load";
import { bureauCode, toHex } from "../verifier";
import { Account } from "./console/account";
import { SignedOutPage, SignOutButton } from "./console/login";
import { problemOf } from "./data/api";
import type { ProblemClass } from "./data/api";
import { DirectoryContext, useDirectoryOf } from "./data/directory";
import { Ledger, LedgerContext } from "./data/ledger";
import { Download } from "./download";
import { Loaded } from "./loaded";
import { Navigation, Tabs } from "./navigation";
import { Page } from "./page";
import { targetHref, useRoute } from "./route";
import type { Route } from "./route";
import { WriteHost } from "./write/host";

/** The one place that says what has been verified, and by whom. */
function Footer({ ledger: { trust, context } }: { ledger: Ledger }): JSX.Element {
  const text = useText(SHELL_TEXT);
  const common = useText(COMMON_TEXT);

  return (
    <footer>
      <details>
        <summary>{text.whatIsVerified}</summary>
        <p>{text.legend}</p>
        <Facts>
          <Fact name={common.ledger}>
            <Quoted text={trust.origin} />
          </Fact>
          <Fact name={common.ledgerId}>
            <code>{toHex(trust.ledgerId)}</code>
          </Fact>
        </Facts>
        <div class="actions">
          <Download file={() => ({ name: "trust.json", content: context.trust })} label={text.trustFile} />
          <a class="button" href="/verifier.html" download="muniment-verifier.html">
            <Icon name="download" /> {text.offlineVerifier}
          </a>
        </div>
      </details>
    </footer>
  );
}

interface SessionProps {
  route: Route;
  onSignedOut: () => void;
}

function Identity({
  ledger: { context },
  onSignedOut,
}: {
  ledger: Ledger;
  onSignedOut: () => void;
}): JSX.Element {
  const text = useText(SHELL_TEXT);
  const isOtherZone = context.utc_offset_minutes !== -new Date().getTimezoneOffset();

  return (
    <>
      <p class="identity">
        {context.bureau !== null && (
          <b class="quoted">
            <Bureau number={context.bureau} />
          </b>
        )}
        {context.acts_for && (
          <span>
            {text.actsFor}{" "}
            <Joined
              items={context.acts_for.map((name) => (
                <Named kind="party" name={name} />
              ))}
            />
          </span>
        )}
        {context.console ? (
          <Account staff={context.console} onSignedOut={onSignedOut} />
        ) : (
          <span>
            {text.context} <Quoted text={context.name} />
          </span>
        )}
        {isOtherZone && <Status tone="warning">{text.otherZone}</Status>}
      </p>
      {context.stale && (
        <Notice tone="warning" title={text.stale}>
          <p>{text.staleDetail}</p>
        </Notice>
      )}
    </>
  );
}

/** It is printed too, because a letter or a report without it would seem to cover all years. */
function FloorNote({ ledger, route }: { ledger: Ledger; route: Route }): JSX.Element | null {
  const text = useText(SHELL_TEXT);
  const load = useLoad((signal) => ledger.floor(signal), { key: String(route.visit) });

  if (load.state !== "ready" || load.value === 0n) return null;
  return <p class="muted">{text.floor(formatTime(Number(load.value)))}</p>;
}

function OpenLedger({ ledger, route, onSignedOut }: SessionProps & { ledger: Ledger }): JSX.Element {
  const [text, directory] = [useText(SHELL_TEXT), useDirectoryOf(ledger, route.visit)];
  const surroundings = useMemo(
    () => ({
      bureauCode: (bureau: number) => bureauCode(ledger.trust, bureau),
      titles: directory.titles,
      hidesCodes: true,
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
            <FloorNote ledger={ledger} route={route} />
            <Tabs route={route} />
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
  const roles = load.state === "ready" ? load.value.context.console?.roles : undefined;
  const isAdmitted = !isSignedOut && failureOf(load) !== "unlisted";
  return (
    <WordingContext.Provider value={isConsole(load) ? CONSOLE_WORDING : undefined}>
      <Header>
        {isAdmitted && <Navigation route={route} mayEnquire={roles?.includes("enquirer") ?? false} />}
      </Header>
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
