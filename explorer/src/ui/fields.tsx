// Any record's fields, from its protobuf descriptor.

import { isMessage } from "@bufbuild/protobuf";
import type { DescField } from "@bufbuild/protobuf";
import { isReflectList, isReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import type { ReflectMessage } from "@bufbuild/protobuf/reflect";
import type { JSX } from "preact";

import { LeafSchema, PeriodSchema, RecordSchema } from "../gen/muniment/v1/record_pb";
import type { Record as LedgerRecord } from "../gen/muniment/v1/record_pb";
import { COMMON_TEXT } from "../text/common";
import { SCHEMA_TEXT } from "../text/schema";
import { correctedValue, fieldAt, KIND_NAMES, toHex } from "../verifier";
import type { Correction, Leaf, NamedField } from "../verifier";
import { useCorrections } from "./corrections";
import { Bureau, Fill, Joined, Named, Period, Quoted, Reference, Time, WithCodes } from "./inline";
import type { NameKind } from "./inline";
import { Fact, Facts } from "./layout";
import { useText } from "./preferences";
import { dayOrMinute } from "./time";

/** The envelope's fields that the facts of a leaf already show. */
const SHOWN_ELSEWHERE = new Set(["schema_version", "ledger_id", "submitter", "occurred_at"]);

export const ENVELOPE_FIELDS = RecordSchema.fields.filter(
  ({ oneof, name }) => !oneof && !SHOWN_ELSEWHERE.has(name),
);

const PARTY_FIELDS = new Set([
  "provider",
  "consumer",
  "grantor",
  "grantee",
  "applicant",
  "issuer",
  "relying",
  "recipient",
  "processor",
  "reader",
]);

/** What a field names, if that can have a title. */
export function nameKindOf(field: string): NameKind | undefined {
  if (field === "data_set" || field === "data_sets") return "dataSet";
  return PARTY_FIELDS.has(field) ? "party" : undefined;
}

export function bodyOf(record: LedgerRecord): ReflectMessage | undefined {
  const envelope = reflect(RecordSchema, record);
  const field = RecordSchema.fields.find(({ localName }) => localName === record.body.case);
  return field?.fieldKind === "message" ? envelope.get(field) : undefined;
}

function MessageValue({ name, value }: { name: string; value: ReflectMessage }): JSX.Element {
  const { message } = value;
  if (isMessage(message, PeriodSchema)) return <Period fromMs={message.fromMs} toMs={message.toMs} />;
  if (!isMessage(message, LeafSchema)) return <Fields message={value} />;
  return <Reference to={name === "authorisation" ? name : "record"} value={message.index} />;
}

export function FieldValue({ field, value }: { field: DescField; value: unknown }): JSX.Element {
  const [text, schema] = [useText(COMMON_TEXT), useText(SCHEMA_TEXT)];
  const { name } = field;
  if (isReflectList(value) || Array.isArray(value)) {
    const items = [...(value as Iterable<unknown>)].map((item) => <FieldValue field={field} value={item} />);
    if (field.message) return <>{items}</>;
    return <Joined items={items} />;
  }
  if (isReflectMessage(value)) return <MessageValue name={name} value={value} />;
  if (value instanceof Uint8Array) {
    return name === "document" ? (
      <Quoted text={new TextDecoder().decode(value)} />
    ) : (
      <code>{toHex(value)}</code>
    );
  }
  if (typeof value === "boolean") return <>{value ? text.yes : text.no}</>;
  if (typeof value === "number") {
    const known = field.enum?.values.find(({ number }) => number === value);
    if (known) return <>{schema.value(known.localName)}</>;
    if (name === "supervisor" || name === "bureau") return <Bureau number={value} />;
  }
  if (typeof value === "bigint") {
    if (name.endsWith("_ms")) return <Time ms={value} />;
    if (field.fieldKind === "list") return <Reference to="record" value={value} />;
  }
  if (name === "licence" || name === "exchange") return <Reference to={name} value={String(value)} />;
  const kind = nameKindOf(name);
  return kind ? <Named kind={kind} name={String(value)} /> : <Quoted text={String(value)} />;
}

/** A value that a correction's path names. The ends of a period are its first and last local day. */
export function ValueInPath({ named, value }: { named: NamedField; value: unknown }): JSX.Element {
  const text = useText(COMMON_TEXT);
  const { field } = named;

  const isInPeriod = field.parent.typeName === PeriodSchema.typeName;
  const isEmpty = value === null || value === "" || (value instanceof Uint8Array && value.length === 0);
  if (isEmpty || (isInPeriod && value === 0n)) return <>{text.notStated}</>;
  if (!isInPeriod) return <FieldValue field={field} value={value} />;
  return <span class="time">{dayOrMinute(Number(value), field.name === "to_ms" ? 1 : 0)}</span>;
}

/** A correction's text as the value that readers take it for, or as it is if it fits no field of the kind. */
export function CorrectedValue({
  kind,
  path,
  text,
}: {
  kind: string;
  path: string;
  text: string;
}): JSX.Element {
  const named = fieldAt(kind, path);
  const value = named && correctedValue(named.field, text);
  return named && value !== undefined ? <ValueInPath named={named} value={value} /> : <Quoted text={text} />;
}

interface RowsProps {
  message: ReflectMessage;
  fields: readonly DescField[];
  /** The kind of the record whose body the message is. */
  kind?: string | undefined;
  corrections?: readonly Correction[];
}

/** Rows for those of `fields` that are set or corrected. */
function FieldRows({ message, fields, kind = "", corrections = [] }: RowsProps): JSX.Element {
  const [text, schema] = [useText(COMMON_TEXT), useText(SCHEMA_TEXT)];
  const row = (field: DescField): JSX.Element | false => {
    const correction = corrections.findLast((each) => each.field === field.name);
    const was = message.isSet(field) ? <FieldValue field={field} value={message.get(field)} /> : undefined;
    const values = correction && {
      was: was ?? text.notStated,
      value: <CorrectedValue kind={kind} path={field.name} text={correction.value} />,
    };
    return (
      Boolean(values ?? was) && (
        <Fact key={field.name} name={schema.field(field.name)}>
          {values ? <Fill text={text.correctedValue} values={values} /> : was}
        </Fact>
      )
    );
  };
  return <>{fields.map(row)}</>;
}

function Fields({ message }: { message: ReflectMessage }): JSX.Element {
  return (
    <Facts>
      <FieldRows message={message} fields={message.fields} />
    </Facts>
  );
}

/** Rows for the fields of a record's body: all, or `only` the named ones. */
export function BodyRows({ leaf, only }: { leaf: Leaf; only?: readonly string[] }): JSX.Element {
  const [body, corrections] = [leaf.record && bodyOf(leaf.record), useCorrections(leaf)];
  const fields = body?.fields.filter(({ name }) => only?.includes(name) ?? true) ?? [];
  const kind = KIND_NAMES.get(leaf.stub.kind);
  return <>{body && <FieldRows message={body} fields={fields} kind={kind} corrections={corrections} />}</>;
}

export function RecordFields({ leaf }: { leaf: Leaf }): JSX.Element {
  return (
    <WithCodes>
      {" "}
      <Facts>
        <BodyRows leaf={leaf} />
        {leaf.record && <FieldRows message={reflect(RecordSchema, leaf.record)} fields={ENVELOPE_FIELDS} />}
      </Facts>
    </WithCodes>
  );
}

/** Rows for the fields of a record that has no leaf yet. */
export function UnrecordedRows({
  record,
  isBodyOnly,
}: {
  record: LedgerRecord;
  isBodyOnly?: boolean;
}): JSX.Element {
  const body = bodyOf(record);
  return (
    <>
      {body && <FieldRows message={body} fields={body.fields} />}
      {!isBodyOnly && <FieldRows message={reflect(RecordSchema, record)} fields={ENVELOPE_FIELDS} />}
    </>
  );
}
