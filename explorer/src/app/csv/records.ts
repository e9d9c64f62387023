// Records as the rows of a sheet: a column for each field that any of them has. Reports have their corrected values.

import { isMessage } from "@bufbuild/protobuf";
import type { DescField } from "@bufbuild/protobuf";
import { isReflectList, isReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import type { ReflectMessage } from "@bufbuild/protobuf/reflect";
import { useContext } from "preact/hooks";

import { LeafSchema, RecordSchema } from "../../gen/muniment/v1/record_pb";
import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { CSV_TEXT } from "../../text/csv";
import { FINDING_TEXT } from "../../text/finding";
import { SCHEMA_TEXT } from "../../text/schema";
import { bodyOf, ENVELOPE_FIELDS, nameKindOf } from "../../ui/fields";
import { useFlagMeaning } from "../../ui/flags";
import { SurroundingsContext, useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { zoneName } from "../../ui/time";
import { flagCodes, inEffect, KIND_NAMES, occurredUntilMs, toHex } from "../../verifier";
import type { Leaf } from "../../verifier";
import { summaryOf } from "../cases/case";
import { useCaseWords } from "../cases/words";
import { useFindingWords } from "../findings/words";
import { useViewRemarks } from "../views/notes";
import { correctionsIn, currentReplies } from "../views/view";
import type { Views } from "../views/view";
import { SEPARATOR, sheetOf, timeCell } from "./file";
import type { Sheet, SheetColumn } from "./file";

/** A plain value of a record. `path` identifies its column. */
interface Value {
  readonly path: string;
  readonly heading: string;
  readonly text: string;
}

function useValues(): (leaf: Leaf) => Value[] {
  const [common, csv, schema] = [useText(COMMON_TEXT), useText(CSV_TEXT), useText(SCHEMA_TEXT)];
  const { titles } = useContext(SurroundingsContext);
  const plain = (field: DescField, value: unknown): string => {
    if (value instanceof Uint8Array)
      return field.name === "document" ? new TextDecoder().decode(value) : toHex(value);
    if (typeof value === "boolean") return value ? common.yes : common.no;
    if (typeof value === "bigint" && field.name.endsWith("_ms")) return timeCell(value);
    const known = field.enum?.values.find(({ number }) => number === value);
    return known ? schema.value(known.localName) : String(value);
  };
  const ofField = (field: DescField, value: unknown): Value[] => {
    const [path, heading] = [field.name, schema.field(field.name)];
    if (isReflectList(value)) return [...value].flatMap((item) => ofField(field, item));
    if (isReflectMessage(value)) {
      if (isMessage(value.message, LeafSchema)) return [{ path, heading, text: String(value.message.index) }];
      return ofMessage(value).map((inner) => ({
        ...inner,
        path: `${path}.${inner.path}`,
        heading: `${heading} / ${inner.heading}`,
      }));
    }
    const [text, kind] = [plain(field, value), nameKindOf(path)];
    const title = kind && {
      path: `${path}.`,
      heading: csv.titleOf(heading),
      text: titles?.[kind](text) ?? "",
    };
    return [{ path, heading, text }, ...(title ? [title] : [])];
  };
  const ofMessage = (message: ReflectMessage, fields = message.fields): Value[] =>
    fields.filter((field) => message.isSet(field)).flatMap((field) => ofField(field, message.get(field)));
  return ({ record }) => {
    const body = record && bodyOf(record);
    const envelope = record ? ofMessage(reflect(RecordSchema, record), ENVELOPE_FIELDS) : [];
    return [...(body ? ofMessage(body) : []), ...envelope.map((it) => ({ ...it, path: `.${it.path}` }))];
  };
}

function useViewColumns(): (views: Views | undefined) => SheetColumn<Leaf>[] {
  const [text, common, csv] = [useText(FINDING_TEXT), useText(COMMON_TEXT), useText(CSV_TEXT)];
  const [schema, words, remarks] = [useText(SCHEMA_TEXT), useFindingWords(), useViewRemarks()];
  const [cases, caseWords] = [useText(CASES_TEXT), useCaseWords()];
  return (views) => {
    const corrected = ({ index }: Leaf): string[] =>
      (views?.get(index)?.corrections ?? []).map(({ field, was, value, leaf }) =>
        csv.correctionFrom(schema.field(field), was || common.notStated, value, leaf),
      );
    const notes = ({ index }: Leaf): string[] => {
      const view = views?.get(index);
      return view ? [...view.findings.map(words.line), ...remarks(view)] : [];
    };
    return [
      [common.corrections, (leaf) => corrected(leaf).join(SEPARATOR)],
      [text.column, (leaf) => notes(leaf).join(" ")],
      [cases.replies, ({ index }) => currentReplies(views?.get(index)).map(caseWords.wholeReply).join(" ")],
      [cases.cases, ({ index }) => views?.get(index)?.cases.map(summaryOf).map(caseWords.line).join(" ")],
    ];
  };
}

export function useRecordSheet(): (leaves: readonly Leaf[], views: Views | undefined) => Sheet {
  const [common, csv, schema] = [useText(COMMON_TEXT), useText(CSV_TEXT), useText(SCHEMA_TEXT)];
  const [meaning, bureauName, valuesOf] = [useFlagMeaning(), useBureauName(), useValues()];
  const viewColumns = useViewColumns();
  const zone = zoneName();
  const fixed: SheetColumn<Leaf>[] = [
    [common.record, ({ index }) => index],
    [common.kind, ({ stub }) => schema.kind(KIND_NAMES.get(stub.kind) ?? String(stub.kind))],
    [common.occurred, ({ stub }) => timeCell(stub.occurredAtMs)],
    [
      csv.occurredUntil,
      ({ stub, record }) => (record && stub.imprecise ? timeCell(occurredUntilMs(record)) : ""),
    ],
    [common.accepted, ({ stub }) => timeCell(stub.acceptedAtMs)],
    [csv.zone, () => zone],
    [common.submitter, ({ stub }) => bureauName(stub.submitter)],
    [common.flags, ({ stub }) => flagCodes(stub.verdict).join(" ")],
    [csv.meanings, ({ stub }) => flagCodes(stub.verdict).map(meaning).join(SEPARATOR)],
    [csv.withheld, ({ form }) => (form === "withheld" ? common.yes : common.no)],
  ];
  return (stated, views) => () => {
    const leaves = stated.map((leaf) => inEffect(leaf, correctionsIn(views)(leaf)));
    const values = new Map(leaves.map((leaf) => [leaf, valuesOf(leaf)]));
    const headings = new Map([...values.values()].flat().map(({ path, heading }) => [path, heading]));
    const column = ([path, heading]: [string, string]): SheetColumn<Leaf> => [
      heading,
      (leaf) => {
        const texts = values.get(leaf)?.flatMap((value) => (value.path === path ? value.text : [])) ?? [];
        return texts.some(Boolean) ? texts.join(SEPARATOR) : "";
      },
    ];
    return sheetOf([...fixed, ...viewColumns(views), ...[...headings].map(column)], leaves)();
  };
}
