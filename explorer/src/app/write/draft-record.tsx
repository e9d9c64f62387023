// A prepared record in words. All of it comes from the record's bytes, and nothing from the form.

import type { JSX } from "preact";

import { Result } from "../../gen/muniment/v1/record_pb";
import type { Leaf, Record as LedgerRecord } from "../../gen/muniment/v1/record_pb";
import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { SCHEMA_TEXT } from "../../text/schema";
import { SHARING_TEXT } from "../../text/sharing";
import { WRITE_TEXT } from "../../text/write";
import { UnrecordedRows } from "../../ui/fields";
import { Bureau, Fill, Quoted, RecordLinks, Reference, Time, WithCodes } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { dayOrMinute } from "../../ui/time";
import { caseIn, replyIn } from "../../verifier";
import type { Item } from "../generated/json";
import { DraftEntry, DraftTerms, DraftWish } from "./draft-terms";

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

interface Props {
  record: LedgerRecord;
  /** Gives the items their names. */
  items: readonly Item[];
}

function Statement({ record, items }: Props): JSX.Element {
  const text = useText(WRITE_TEXT);
  const cases = useText(CASES_TEXT);
  const schema = useText(SCHEMA_TEXT);
  const sharing = useText(SHARING_TEXT);

  const outcome = (result: Result): JSX.Element => (
    <Fact name={text.outcome}>
      <b>{schema.value(Result[result])}</b>
    </Fact>
  );
  const grant = (cited: Leaf | undefined): JSX.Element => (
    <Fact name={sharing.grant}>
      <Reference to="authorisation" value={cited?.index ?? ""} />
    </Fact>
  );

  const { body } = record;
  switch (body.case) {
    case "caseClosed":
      return (
        <>
          <Fact name={cases.case}>
            <Reference to="record" value={body.value.case?.index ?? ""} />
          </Fact>
          {outcome(body.value.result)}
          <Reasons text={body.value.finding} />
        </>
      );
    case "objectionAnswered":
      return (
        <>
          {outcome(body.value.result)}
          <Reasons text={body.value.answer} />
        </>
      );
    case "authorisationSuspended":
    case "authorisationResumed":
    case "authorisationRevoked":
      return (
        <>
          {grant(body.value.authorisation)}
          <Reasons text={body.value.reason} />
        </>
      );
    case "authorisationAmended":
      return (
        <>
          {grant(body.value.authorisation)}
          {body.value.terms && <DraftTerms terms={body.value.terms} items={items} />}
          <Fact name={schema.field("effective_ms")}>{dayOrMinute(Number(body.value.effectiveMs), 0)}</Fact>
          <Reasons text={body.value.reason} />
        </>
      );
    case "authorisationGranted":
      return <DraftTerms terms={body.value} items={items} />;
    case "sharingApplied":
      return <DraftWish wish={body.value} items={items} />;
    case "cataloguePublished":
      return <DraftEntry entry={body.value} />;
    case "catalogueUpdated":
      return <>{body.value.entry && <DraftEntry entry={body.value.entry} />}</>;
    case "annotated":
    case "caseOpened":
      return <FollowUp record={record} />;
    default:
      return <UnrecordedRows record={record} isBodyOnly />;
  }
}

export function DraftRecord({ record, items, heading }: Props & { heading?: string }): JSX.Element {
  const [text, common] = [useText(WRITE_TEXT), useText(COMMON_TEXT)];
  const schema = useText(SCHEMA_TEXT);

  // A reply is a remark with a fixed form, so its kind would say nothing.
  const kind = record.body.case === "annotated" ? undefined : record.body.case;
  return (
    <div class="draft-record">
      {heading && <h3>{heading}</h3>}
      <Facts>
        <Fact name={common.submitter}>
          <Bureau number={record.submitter} />
        </Fact>
        {kind && (
          <Fact name={common.kind}>
            <b>{schema.kind(kind)}</b>
          </Fact>
        )}
        <WithCodes>
          <Statement record={record} items={items} />
        </WithCodes>
      </Facts>
      <details>
        <summary>{text.allFields}</summary>
        <Facts>
          <WithCodes>
            <UnrecordedRows record={record} />
          </WithCodes>
        </Facts>
      </details>
    </div>
  );
}
