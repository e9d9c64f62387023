// A prepared record in words. All of it comes from the record's bytes, and nothing from the form.

import type { JSX } from "preact";

import { Result } from "../../gen/muniment/v1/record_pb";
import type { Record as LedgerRecord } from "../../gen/muniment/v1/record_pb";
import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { SCHEMA_TEXT } from "../../text/schema";
import { WRITE_TEXT } from "../../text/write";
import { UnrecordedRows } from "../../ui/fields";
import { Bureau, Fill, Quoted, RecordLinks, Reference, Time } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { caseIn, replyIn } from "../../verifier";

function Reasons({ text }: { text: string }): JSX.Element {
  const { none } = useText(COMMON_TEXT);
  return <Fact name={useText(WRITE_TEXT).text}>{text ? <Quoted text={text} /> : none}</Fact>;
}

/** A reply, or the opening of a case. */
function FollowUp({ record }: { record: LedgerRecord }): JSX.Element {
  const [text, cases, { finding }] = [useText(WRITE_TEXT), useText(CASES_TEXT), useText(FINDINGS_TEXT)];
  const types: Partial<Record<string, string>> = useText(FINDING_TEXT).types;
  const [reply, opened] = [replyIn(record), caseIn(record)];
  const stated = reply ?? opened;
  if (!stated) return <UnrecordedRows record={record} />;
  return (
    <>
      {reply && (
        <Fact name={text.answer}>
          <b>{text.answers[reply.verb][0]}</b>
        </Fact>
      )}
      {opened && (
        <>
          <Fact name={cases.against}>
            <b>
              <Bureau number={opened.bureau} />
            </b>
          </Fact>
          <Fact name={cases.answerBy}>
            <Time ms={opened.answerByMs} />
          </Fact>
        </>
      )}
      <Fact name={finding}>{types[stated.type]}</Fact>
      <Fact name={cases.records}>
        {reply?.upTo === undefined ? (
          <RecordLinks leaves={stated.leaves} />
        ) : (
          <Fill text={text.allUpTo} values={{ upTo: <Reference to="record" value={reply.upTo} /> }} />
        )}
      </Fact>
      <Reasons text={stated.text} />
    </>
  );
}

function Statement({ record }: { record: LedgerRecord }): JSX.Element {
  const [text, cases, common] = [useText(WRITE_TEXT), useText(CASES_TEXT), useText(COMMON_TEXT)];
  const [schema, { body }] = [useText(SCHEMA_TEXT), record];
  switch (body.case) {
    case "caseClosed":
      return (
        <>
          <Fact name={cases.case}>
            <Reference to="record" value={body.value.case?.index ?? ""} />
          </Fact>
          <Fact name={text.outcome}>
            <b>{schema.value(Result[body.value.result])}</b>
          </Fact>
          <Reasons text={body.value.finding} />
        </>
      );
    case "authorisationSuspended":
    case "authorisationResumed":
    case "authorisationRevoked":
      return (
        <>
          <Fact name={common.kind}>
            <b>{schema.kind(body.case)}</b>
          </Fact>
          <Fact name={schema.field("authorisation")}>
            <Reference to="authorisation" value={body.value.authorisation?.index ?? ""} />
          </Fact>
          <Reasons text={body.value.reason} />
        </>
      );
    default:
      return <FollowUp record={record} />;
  }
}

export function DraftRecord({ record, heading }: { record: LedgerRecord; heading?: string }): JSX.Element {
  const [text, common] = [useText(WRITE_TEXT), useText(COMMON_TEXT)];
  return (
    <div class="draft-record">
      {heading && <h3>{heading}</h3>}
      <Facts>
        <Fact name={common.submitter}>
          <Bureau number={record.submitter} />
        </Fact>
        <Statement record={record} />
      </Facts>
      <details>
        <summary>{text.allFields}</summary>
        <Facts>
          <UnrecordedRows record={record} />
        </Facts>
      </details>
    </div>
  );
}
