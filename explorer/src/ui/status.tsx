// States, each with an icon and words as well as a colour.

import type { ComponentChildren, JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { Icon } from "./icon";
import { useText } from "./preferences";

export type Tone = "good" | "bad" | "warning" | "unproven" | "plain";

interface Props {
  tone: Tone;
  children?: ComponentChildren;
}

export function Status({ tone, children }: Props): JSX.Element {
  return (
    <span class={`status ${tone}`}>
      <Icon name={tone} />
      {children}
    </span>
  );
}

export function Verified(): JSX.Element {
  return <Status tone="good">{useText(COMMON_TEXT).verified}</Status>;
}

/** The label of a record that is shown without any proof. */
export function Unproven(): JSX.Element {
  return <Status tone="unproven">{useText(COMMON_TEXT).unproven}</Status>;
}

interface NoticeProps extends Props {
  title: ComponentChildren;
  /** Whether it gives a thing's present state, which is no alert even if it is bad. */
  isState?: boolean;
}

export function Notice({ tone, title, isState, children }: NoticeProps): JSX.Element {
  return (
    <div
      class={`notice ${tone}${isState ? " state" : ""}`}
      role={tone === "bad" && !isState ? "alert" : "status"}
    >
      <Icon name={tone} />
      <div>
        <p class="notice-title">{title}</p>
        {children}
      </div>
    </div>
  );
}

export function Loading({ text }: { text?: string }): JSX.Element {
  const { loading } = useText(COMMON_TEXT);
  return (
    <p class="loading" role="status">
      {text ?? loading}
    </p>
  );
}
