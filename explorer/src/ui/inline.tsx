// Values inside a line of text.

import { createContext } from "preact";
import type { ComponentChildren, JSX } from "preact";
import { useContext } from "preact/hooks";

import { COMMON_TEXT } from "../text/common";
import { SCHEMA_TEXT } from "../text/schema";
import { KIND_NAMES } from "../verifier";
import type { Member } from "../verifier";
import { useText } from "./preferences";
import { formatTime, zoneName } from "./time";

export type Target = "record" | "authorisation" | "licence" | "exchange";

/** What the surrounding program knows. The offline verifier has nothing to link to. */
export interface Surroundings {
  readonly bureauCode: (bureau: number) => string | undefined;
  readonly href?: (target: Target, value: string) => string;
}

export const SurroundingsContext = createContext<Surroundings>({ bureauCode: () => undefined });

/** Text from a record or a file. It cannot change the direction of its neighbours. */
export function Quoted({ text }: { text: string }): JSX.Element {
  return <bdi class="quoted">{text}</bdi>;
}

/** A template with each `{name}` replaced by what `value` gives for the name. */
export function fill(template: string, value: (name: string) => ComponentChildren): ComponentChildren[] {
  return template.split(/\{(\w+)\}/).map((part, position) => (position % 2 ? value(part) : part));
}

export function Fill(props: { text: string; values: Record<string, ComponentChildren> }): JSX.Element {
  return <>{fill(props.text, (name) => props.values[name])}</>;
}

export function Joined({ items }: { items: readonly ComponentChildren[] }): JSX.Element {
  const { separator } = useText(COMMON_TEXT);
  return <>{items.map((item, position) => [position > 0 && separator, item])}</>;
}

export function Reference({ to, value }: { to: Target; value: string | bigint | number }): JSX.Element {
  const href = useContext(SurroundingsContext).href?.(to, String(value));
  const text = <Quoted text={String(value)} />;
  return href ? <a href={href}>{text}</a> : text;
}

export function Time({ ms }: { ms: bigint | number }): JSX.Element {
  return <span class="time">{formatTime(Number(ms))}</span>;
}

/** A half-open period. 0 leaves an end open. */
export function Period({ fromMs, toMs }: { fromMs: bigint; toMs: bigint }): JSX.Element {
  const text = useText(COMMON_TEXT);
  const template = toMs === 0n ? text.periodFrom : fromMs === 0n ? text.periodBefore : text.period;
  return <Fill text={template} values={{ from: <Time ms={fromMs} />, to: <Time ms={toMs} /> }} />;
}

/** The period of a question that sets none. */
export function AnyTime(): JSX.Element {
  return <Fill text={useText(COMMON_TEXT).anyTime} values={{ zone: zoneName() }} />;
}

export function Bureau({ number }: { number: number }): JSX.Element {
  const text = useText(COMMON_TEXT);
  const code = useContext(SurroundingsContext).bureauCode(number);
  return <bdi>{number === 0 ? text.ledgerItself : (code ?? text.bureau(number))}</bdi>;
}

export function Members({ members }: { members: readonly Member[] }): JSX.Element {
  return <Joined items={members.map(({ code }) => code)} />;
}

export function Kind({ number }: { number: number }): JSX.Element {
  const [text, schema, name] = [useText(COMMON_TEXT), useText(SCHEMA_TEXT), KIND_NAMES.get(number)];
  return <>{name ? schema.kind(name) : text.unknownKind(number)}</>;
}
