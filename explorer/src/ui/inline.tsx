// Values inside a line of text.

import { createContext } from "preact";
import type { ComponentChildren, JSX } from "preact";
import { useContext } from "preact/hooks";

import { COMMON_TEXT } from "../text/common";
import { SCHEMA_TEXT } from "../text/schema";
import { KIND_NAMES } from "../verifier";
import { useText } from "./preferences";
import { dayOrMinute, formatTime, zoneName } from "./time";

export type Target = "record" | "authorisation" | "licence" | "exchange";

export type NameKind = "party" | "dataSet";

/** What people call the things that records name by codes. A title may be empty. */
export interface Titles extends Readonly<Record<NameKind, (name: string) => string | undefined>> {
  readonly bureau: (bureau: number) => string | undefined;
}

/** What the surrounding program knows. The offline verifier has no titles, and nothing to link to. */
export interface Surroundings {
  readonly bureauCode: (bureau: number) => string | undefined;
  readonly titles?: Titles;
  /** Whether titles replace their codes. A certificate and a review need both. */
  readonly hidesCodes?: boolean;
  /** Whether a title could pass for another's, so that its code must follow it anyway. */
  readonly isAmbiguous?: (kind: NameKind, name: string) => boolean;
  /** Whether a bureau's official name does so, even if no other title does. */
  readonly hidesBureauCodes?: boolean | undefined;
  readonly href?: (target: Target, value: string) => string;
  /** Whether links leave this tab as it is, as those in a form must. */
  readonly linksToNewTab?: boolean;
}

export const SurroundingsContext = createContext<Surroundings>({ bureauCode: () => undefined });

/** Text from a record or a file. It cannot change the direction of its neighbours. */
export function Quoted({ text }: { text: string }): JSX.Element {
  return <bdi class="quoted">{text}</bdi>;
}

/** A template with each `{name}` replaced by what `value` gives for the name. */
export function fill<T>(template: string, value: (name: string) => T): (string | T)[] {
  return template.split(/\{(\w+)\}/).map((part, position) => (position % 2 ? value(part) : part));
}

export function Fill(props: { text: string; values: Record<string, ComponentChildren> }): JSX.Element {
  return <>{fill(props.text, (name) => props.values[name])}</>;
}

export function Joined({ items }: { items: readonly ComponentChildren[] }): JSX.Element {
  const { separator } = useText(COMMON_TEXT);
  return <>{items.map((item, position) => [position > 0 && separator, item])}</>;
}

function Titled({ title, code }: { title: string | undefined; code: string }): JSX.Element {
  const { bracketed } = useText(COMMON_TEXT);
  if (!title) return <Quoted text={code} />;
  return (
    <span class="named">
      <Quoted text={title} />
      <span class="code">
        <Fill text={bracketed} values={{ code: <Quoted text={code} /> }} />
      </span>
    </span>
  );
}

/** A party or a data set, by its title if it has one. */
export function Named({ kind, name }: { kind: NameKind; name: string }): JSX.Element {
  const { titles, hidesCodes, isAmbiguous } = useContext(SurroundingsContext);
  const title = titles?.[kind](name);

  if (!title || !hidesCodes || isAmbiguous?.(kind, name)) return <Titled title={title} code={name} />;
  return (
    <bdi class="quoted" title={name}>
      {title}
    </bdi>
  );
}

/** Titles need not be unique, so a record's fields and what a person confirms have the codes too. */
export function WithCodes({ children }: { children: ComponentChildren }): JSX.Element {
  const surroundings = useContext(SurroundingsContext);
  const value = { ...surroundings, hidesCodes: false, hidesBureauCodes: surroundings.hidesCodes };

  return <SurroundingsContext.Provider value={value}>{children}</SurroundingsContext.Provider>;
}

export function Reference({ to, value }: { to: Target; value: string | bigint | number }): JSX.Element {
  const { href, linksToNewTab } = useContext(SurroundingsContext);
  const text = <Quoted text={String(value)} />;
  if (!href) return text;
  return (
    <a href={href(to, String(value))} target={linksToNewTab ? "_blank" : undefined}>
      {text}
    </a>
  );
}

export function RecordLinks({ leaves }: { leaves: readonly (bigint | number)[] }): JSX.Element {
  return (
    <Joined
      items={leaves.map((leaf) => (
        <Reference to="record" value={leaf} />
      ))}
    />
  );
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

/** The same in local days, where it begins and ends at midnight. Its last day is then included. */
export function Days({ fromMs, toMs }: { fromMs: number; toMs: number }): JSX.Element {
  const text = useText(COMMON_TEXT);
  const from = <span class="time">{dayOrMinute(fromMs, 0)}</span>;
  const to = <span class="time">{dayOrMinute(toMs, 1)}</span>;

  return <Fill text={toMs === 0 ? text.withoutEnd : text.period} values={{ from, to }} />;
}

/** The period of a question that sets none. */
export function AnyTime(): JSX.Element {
  return <Fill text={useText(COMMON_TEXT).anyTime} values={{ zone: zoneName() }} />;
}

/** `code` is all that there is to show if `title` is absent. */
function useBureau(): (number: number, code?: string) => { title: string | undefined; code: string } {
  const [text, { bureauCode, titles, hidesCodes, hidesBureauCodes = hidesCodes }] = [
    useText(COMMON_TEXT),
    useContext(SurroundingsContext),
  ];
  return (number, code = number === 0 ? text.ledgerItself : (bureauCode(number) ?? text.bureau(number))) => {
    const title = titles?.bureau(number);
    return title && hidesBureauCodes ? { title: undefined, code: title } : { title, code };
  };
}

export function Bureau({ number }: { number: number }): JSX.Element {
  const { title, code } = useBureau()(number);
  return title ? <Titled title={title} code={code} /> : <bdi>{code}</bdi>;
}

/** What `Bureau` shows, as plain text. */
export function useBureauName(): (number: number) => string {
  const [{ bracketed }, bureau] = [useText(COMMON_TEXT), useBureau()];
  return (number) => {
    const { title, code } = bureau(number);
    return title ? title + bracketed.replace("{code}", () => code) : code;
  };
}

/** By their codes unless all have a name, since a code among names would pass for another sort of signer. */
export function Members({ members }: { members: readonly { bureau: number; code?: string }[] }): JSX.Element {
  const text = useText(COMMON_TEXT);
  const { titles, bureauCode } = useContext(SurroundingsContext);
  const named = useBureau();
  const areAllNamed = members.every(({ bureau }) => titles?.bureau(bureau));

  const items = members.map(({ bureau, code = bureauCode(bureau) ?? text.bureau(bureau) }) =>
    areAllNamed ? <Titled {...named(bureau, code)} /> : <Quoted text={code} />,
  );
  return <Joined items={items} />;
}

export function Kind({ number }: { number: number }): JSX.Element {
  const [text, schema, name] = [useText(COMMON_TEXT), useText(SCHEMA_TEXT), KIND_NAMES.get(number)];
  return <>{name ? schema.kind(name) : text.unknownKind(number)}</>;
}
