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
import { toHex } from "../verifier";
import { Bureau, Joined, Period, Quoted, Reference, Time } from "./inline";
import { Fact, Facts } from "./layout";
import { useText } from "./preferences";

/** The envelope's fields that the facts of a leaf already show. */
const SHOWN_ELSEWHERE = new Set(["schema_version", "ledger_id", "submitter", "occurred_at"]);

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
  if (isReflectList(value)) {
    const items = [...value].map((item) => <FieldValue field={field} value={item} />);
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
  return <Quoted text={String(value)} />;
}

/** Rows for those of `fields` that are set. */
function FieldRows({
  message,
  fields,
}: {
  message: ReflectMessage;
  fields: readonly DescField[];
}): JSX.Element {
  const schema = useText(SCHEMA_TEXT);
  const row = (field: DescField): JSX.Element => (
    <Fact key={field.name} name={schema.field(field.name)}>
      <FieldValue field={field} value={message.get(field)} />
    </Fact>
  );
  return <>{fields.filter((field) => message.isSet(field)).map(row)}</>;
}

function Fields({ message }: { message: ReflectMessage }): JSX.Element {
  return (
    <Facts>
      <FieldRows message={message} fields={message.fields} />
    </Facts>
  );
}

/** Rows for the fields of a record's body: all, or `only` the named ones. */
export function BodyRows({ record, only }: { record: LedgerRecord; only?: readonly string[] }): JSX.Element {
  const body = bodyOf(record);
  const fields = body?.fields.filter(({ name }) => only?.includes(name) ?? true) ?? [];
  return <>{body && <FieldRows message={body} fields={fields} />}</>;
}

export function RecordFields({ record }: { record: LedgerRecord }): JSX.Element {
  const envelope = RecordSchema.fields.filter(({ oneof, name }) => !oneof && !SHOWN_ELSEWHERE.has(name));
  return (
    <Facts>
      <BodyRows record={record} />
      <FieldRows message={reflect(RecordSchema, record)} fields={envelope} />
    </Facts>
  );
}
