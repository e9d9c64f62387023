// Which page a route shows.

import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect } from "preact/hooks";

import { SHELL_TEXT } from "../text/shell";
import { Title } from "../ui/layout";
import { useText } from "../ui/preferences";
import { useLoad } from "../ui/use-load";
import { callLocal } from "./data/api";
import { HomePage } from "./home/page";
import { Loaded } from "./loaded";
import type * as OtherPages from "./other-pages";
import type { Route } from "./route";

let otherPages: typeof OtherPages | undefined;

async function fetchOtherPages(signal: AbortSignal): Promise<void> {
  try {
    otherPages = await import("./other-pages");
  } catch (error) {
    // An import does not say why it failed. A call does, for example if the session has ended.
    await callLocal("context", {}, signal);
    throw error;
  }
}

/** Moves the focus to a page that was navigated to. */
function Visited({ route, children }: { route: Route; children: ComponentChildren }): JSX.Element {
  const text = useText(SHELL_TEXT);

  useLayoutEffect(() => {
    if (route.visit === 0) return;
    scrollTo(0, 0);
    (document.querySelector<HTMLElement>("[data-result]") ?? document.querySelector("h1"))?.focus();
  }, []);

  return <>{children ?? <Title text={text.noPage}>{text.noPageDetail}</Title>}</>;
}

function OtherPage({ route }: { route: Route }): JSX.Element {
  const load = useLoad(fetchOtherPages);
  if (otherPages) return <Visited route={route}>{otherPages.pageOf(route)}</Visited>;

  // A browser may remember a failed import, and an upgraded server has other scripts.
  const retry = (): void => location.reload();
  return <Loaded load={load.state === "failed" ? { ...load, retry } : load}>{() => null}</Loaded>;
}

export function Page({ route }: { route: Route }): JSX.Element {
  if (route.page !== "") return <OtherPage route={route} />;

  return (
    <Visited route={route}>
      <HomePage params={route.params} />
    </Visited>
  );
}
