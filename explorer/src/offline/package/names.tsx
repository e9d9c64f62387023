// Titles stand for codes on a package's certificate. One table says which code each of them stands for.

import type { JSX } from "preact";

import type { Listed, Package } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { PACKAGE_TEXT } from "../../text/package";
import { Bureau, Fill, fill, Quoted, RecordLinks } from "../../ui/inline";
import type { NameKind, Surroundings } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { bureauCode } from "../../verifier";

export function useSurroundings({ roster, official }: Package, directory: readonly Listed[]): Surroundings {
  const { bracketed } = useText(COMMON_TEXT);

  const entries = new Map(
    directory.map((listed) => [
      `${listed.kind} ${listed.kind === "bureau" ? listed.bureau : listed.code}`,
      listed,
    ]),
  );
  const entryOf = (kind: NameKind, name: string): Listed | undefined => {
    const bureau = kind === "party" ? official.bureauOf(name) : undefined;
    return entries.get(bureau === undefined ? `${kind} ${name}` : `bureau ${bureau}`);
  };

  const bureauTitle = (bureau: number): string | undefined => {
    const listed = entries.get(`bureau ${bureau}`);
    return listed?.isAmbiguous ? listed.text + fill(bracketed, () => listed.code).join("") : listed?.text;
  };
  return {
    bureauCode: (bureau) => bureauCode(roster.trust, bureau) ?? official.codes.get(bureau),
    titles: {
      bureau: bureauTitle,
      party: (name) => entryOf("party", name)?.text,
      dataSet: (code) => entryOf("dataSet", code)?.text,
    },
    hidesCodes: true,
    isAmbiguous: (kind, name) => entryOf(kind, name)?.isAmbiguous ?? false,
  };
}

export function NameTable({ of, directory }: { of: Package; directory: readonly Listed[] }): JSX.Element {
  const { names: text, noNames } = useText(PACKAGE_TEXT);
  const { separator } = useText(COMMON_TEXT);
  if (directory.length === 0) return <p class="muted">{noNames}</p>;

  const codes = ({ kind, code, bureau }: Listed): string => {
    const own = kind === "bureau" ? of.official.codes.get(bureau) : undefined;
    return own === undefined || own === code ? code : code + separator + own;
  };
  const source = ({ kind, bureau, leaves }: Listed): JSX.Element => (
    <Fill
      text={text.sources[kind]}
      values={{ bureau: <Bureau number={bureau} />, records: <RecordLinks leaves={leaves} /> }}
    />
  );
  const columns: Column<Listed>[] = [
    { name: text.name, cell: (listed) => <Quoted text={listed.text} /> },
    { name: text.code, cell: (listed) => <Quoted text={codes(listed)} /> },
    { name: text.source, cell: source },
  ];
  return (
    <section class="names" aria-label={text.heading}>
      <h3>{text.heading}</h3>
      <p class="muted">
        {text.caveat} {of.nameReceipts > 0 && text.receipts(of.nameReceipts)}
      </p>
      <Table columns={columns} rows={directory} rowKey={({ kind, code }) => `${kind} ${code}`} />
    </section>
  );
}
