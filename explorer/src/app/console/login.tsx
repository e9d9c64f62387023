// Signing in and out, which the proxy in front of the console does.

import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";

import { CONSOLE_TEXT } from "../../text/console";
import { Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice, Status } from "../../ui/status";
import { pageHref } from "../route";

/** In a new tab, so that this one keeps what was typed. */
export function SignInLink(): JSX.Element {
  const href = `/oauth2/start?rd=${encodeURIComponent(`/${pageHref("signed-in")}`)}`;
  return (
    <p>
      <a href={href} target="_blank">
        {useText(CONSOLE_TEXT).signInElsewhere}
      </a>
    </p>
  );
}

export function SignedInPage(): JSX.Element {
  const text = useText(CONSOLE_TEXT);
  return <Title text={text.signedIn}>{text.signedInDetail}</Title>;
}

/** It does not follow the proxy's redirect: the provider's session would sign the person in again at once. */
export function SignOutButton({ onSignedOut }: { onSignedOut: () => void }): JSX.Element {
  const [text, [hasFailed, setFailed]] = [useText(CONSOLE_TEXT), useState(false)];
  const signOut = async (): Promise<void> => {
    const response = await fetch("/oauth2/sign_out", { redirect: "manual" }).catch(() => undefined);
    if (response?.type === "opaqueredirect") onSignedOut();
    else setFailed(true);
  };
  return (
    <>
      <button type="button" class="link" onClick={() => void signOut()}>
        {text.signOut}
      </button>
      {hasFailed && (
        <span role="alert">
          <Status tone="bad">{text.signOutFailed}</Status>
        </span>
      )}
    </>
  );
}

export function SignedOutPage(): JSX.Element {
  const text = useText(CONSOLE_TEXT);
  useLayoutEffect(() => document.querySelector("h1")?.focus(), []);
  return (
    <main id="content">
      <Title text={text.signedOut} />
      <Notice tone="warning" title={text.stillKnown}>
        <p>{text.stillKnownDetail}</p>
      </Notice>
      <p>
        <a class="button" href="/oauth2/start?rd=%2F">
          {text.signIn}
        </a>
      </p>
    </main>
  );
}
