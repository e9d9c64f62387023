// Routes live in the fragment, so that every view has a link.

import { useLayoutEffect, useState } from "preact/hooks";

import type { Target } from "../ui/inline";
import { store } from "../ui/storage";

export interface Route {
  readonly page: string;
  /** What the page is about, such as a leaf index. */
  readonly subject: string;
  readonly params: URLSearchParams;
  /** Counts navigations, from 0. */
  readonly visit: number;
  /** Counts the tokens that this tab was given. */
  readonly session: number;
}

export function pageHref(page: string, params: URLSearchParams | Record<string, string> = {}): string {
  const query = new URLSearchParams(params).toString();
  return `#/${page}${query && `?${query}`}`;
}

export function targetHref(target: Target, value: string): string {
  if (target === "exchange") return pageHref("search", { exchange: value });
  return pageHref(`${target}/${encodeURIComponent(value)}`);
}

export function thingHref(
  thing: "data-set" | "application" | "authorisation" | "case",
  name: string | number,
): string {
  return pageHref(`${thing}/${encodeURIComponent(name)}`);
}

/** Opens a view, or loads it again if it is open. */
export function navigate(href: string): void {
  if (location.hash === href) dispatchEvent(new HashChangeEvent("hashchange"));
  else location.hash = href;
}

/** Loads the open view again, without leaving the page. */
export function reloadPage(): void {
  navigate(location.hash);
}

export function parseLeafIndex(text: string): bigint | undefined {
  const digits = text.normalize("NFKC").trim();
  return /^\d{1,19}$/.test(digits) ? BigInt(digits) : undefined;
}

/** Moves a token from the address to storage, so that no link or bookmark has it. */
function takeToken(): boolean {
  const token = /^#token=(.*)/.exec(location.hash)?.[1];
  if (token === undefined) return false;
  store("token", token);
  history.replaceState(null, "", pageHref(""));
  return true;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function readRoute(visit: number, session: number): Route {
  const [, page = "", subject = "", query] = /^#?\/?([^/?]*)\/?([^?]*)(.*)/.exec(location.hash) ?? [];
  return { page, subject: decoded(subject), params: new URLSearchParams(query), visit, session };
}

export function useRoute(): Route {
  const [route, setRoute] = useState(() => {
    takeToken();
    return readRoute(0, 0);
  });
  useLayoutEffect(() => {
    const update = (): void => {
      const tokens = takeToken() ? 1 : 0;
      setRoute(({ visit, session }) => readRoute(visit + 1, session + tokens));
    };
    addEventListener("hashchange", update);
    return () => removeEventListener("hashchange", update);
  }, []);
  return route;
}
