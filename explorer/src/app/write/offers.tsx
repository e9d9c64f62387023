// Shows a form's button only if the console offers that form. No page judges roles, scopes or states itself.

import type { ComponentChildren, ComponentProps, JSX } from "preact";

import { ACTION_TEXT } from "../../text/write";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import type { Load } from "../../ui/use-load";
import { useIsConsole } from "../console/staff";
import { callLocal } from "../data/api";
import type { Offer } from "../generated/json";
import { WriteButton } from "./host";
import type { WriteRoute } from "./task";

/** The most that the console judges in one call. */
const FORMS_MAX = 100;

/** A route, with the fields that name its object. */
export interface Form {
  readonly route: WriteRoute;
  readonly [field: string]: unknown;
}

/** A button, and the form to ask about if its target does not say all. */
export type Action = ComponentProps<typeof WriteButton> & { readonly form?: Form };

type Offers = readonly (Offer | null)[];

/** The call that is about to be made. All buttons of one rendering share it. */
let nextCall: { readonly forms: Form[]; readonly offers: Promise<Offers> } | undefined;

async function readOffer(form: Form): Promise<Offer | null> {
  if (!nextCall || nextCall.forms.length === FORMS_MAX) {
    const forms: Form[] = [];
    const offers = Promise.resolve().then(() => {
      nextCall = undefined;
      return callLocal<Offers>("offers", forms, new AbortController().signal);
    });
    nextCall = { forms, offers };
  }

  const { forms, offers } = nextCall;
  const position = forms.push(form) - 1;
  return (await offers)[position] ?? null;
}

/** An offer or `null` for each form. The explorer offers nothing. */
export function useOffers(forms: readonly Form[]): Load<Offers> {
  const asked = useIsConsole() ? forms : [];
  const key = JSON.stringify(asked);
  const load = useLoad(async () => ({ key, offers: await Promise.all(asked.map(readOffer)) }), { key });

  if (asked.length === 0) return { state: "ready", value: [] };
  if (load.state !== "ready") return load;

  // The offers for another page of a list must not stand in while these are loading.
  return load.value.key === key ? { state: "ready", value: load.value.offers } : { state: "loading" };
}

interface Props {
  actions: readonly Action[];
  /** Further buttons of the same row, which open no form. */
  children?: ComponentChildren;
}

/** The buttons of those actions that the console offers. */
export function OfferedActions({ actions, children }: Props): JSX.Element | null {
  const text = useText(ACTION_TEXT);
  const load = useOffers(actions.map(({ form, target }) => form ?? target));
  if (load.state === "loading") return <span hidden aria-busy />;

  const buttons = actions.flatMap((action, position) => {
    const offer = load.state === "ready" && load.value[position];
    return offer ? <WriteButton key={action.label} {...action} offer={offer} /> : [];
  });
  if (load.state === "ready" && buttons.length === 0 && !children) return null;

  return (
    <div class="actions write-actions">
      {load.state === "failed" && (
        <button type="button" onClick={load.retry}>
          {text.notLoaded}
        </button>
      )}
      {buttons}
      {children}
    </div>
  );
}
