import type { ComponentChildren, JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { flagCodes } from "../verifier";
import type { Leaf } from "../verifier";
import { KindOrAct } from "./act";
import { CorrectionNotes } from "./correction-notes";
import { useInEffect } from "./corrections";
import { BodyRows } from "./fields";
import { FlagCodes } from "./flags";
import { Bureau, Reference, Time } from "./inline";
import { Facts } from "./layout";
import { useText } from "./preferences";
import { Sentence } from "./sentence";
import { Unproven } from "./status";
import { Table } from "./table";
import type { Column } from "./table";

/** The start of a record's claimed time, with its corrections. */
export function OccurredAt({ leaf }: { leaf: Leaf }): JSX.Element {
  return <Time ms={useInEffect(leaf).stub.occurredAtMs} />;
}

export function LeafTable({
  leaves,
  byAcceptance,
  fields,
  notes,
}: {
  leaves: readonly Leaf[];
  byAcceptance?: boolean;
  /** Fields of each record's body that are shown with its sentence. */
  fields?: readonly string[];
  /** What else is known about a record. */
  notes?: (leaf: Leaf) => ComponentChildren;
}): JSX.Element {
  const text = useText(COMMON_TEXT);
  const columns: Column<Leaf>[] = [
    {
      name: text.record,
      cell: ({ index, proven }) => [<Reference to="record" value={index} />, !proven && <Unproven />],
    },
    {
      name: byAcceptance ? text.accepted : text.occurred,
      cell: (leaf) => (byAcceptance ? <Time ms={leaf.stub.acceptedAtMs} /> : <OccurredAt leaf={leaf} />),
    },
    { name: text.kind, cell: (leaf) => <KindOrAct leaf={leaf} /> },
    {
      name: text.what,
      cell: (leaf) => [
        <Sentence leaf={leaf} />,
        fields && (
          <Facts>
            <BodyRows leaf={leaf} only={fields} />
          </Facts>
        ),
        <CorrectionNotes leaf={leaf} />,
        notes?.(leaf),
      ],
      isWide: true,
    },
    { name: text.submitter, cell: ({ stub }) => <Bureau number={stub.submitter} /> },
    { name: text.flags, cell: ({ stub }) => <FlagCodes codes={flagCodes(stub.verdict)} isRaised /> },
  ];
  return <Table columns={columns} rows={leaves} rowKey={({ index }) => index} />;
}
