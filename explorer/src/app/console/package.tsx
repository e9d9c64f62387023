// Has the console export an evidence package (docs/evidence.md).

import { toBinary } from "@bufbuild/protobuf";
import type { JSX } from "preact";
import { useId, useState } from "preact/hooks";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import type { Question } from "../../gen/muniment/v1/answer_pb";
import { EXPORT_TEXT } from "../../text/console";
import { markedStem } from "../../ui/confidential";
import { Icon } from "../../ui/icon";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Loading, Notice } from "../../ui/status";
import { Reason } from "../../ui/steps";
import type { Load } from "../../ui/use-load";
import { parseBase64, toBase64 } from "../../verifier";
import { post, problemOf } from "../data/api";
import { useDirectory } from "../data/directory";
import { save } from "../download";
import { Refusal } from "./refusal";
import { useActingBureau } from "./staff";

type Contents = { readonly leaves: readonly (number | bigint)[] } | { readonly question: Question };

/** What a package lacks. */
interface Gaps {
  readonly notStamped: number;
  readonly warnings: readonly string[];
}

async function download(name: string, contents: Contents, stampsBy: number | undefined): Promise<Gaps> {
  const selection =
    "leaves" in contents
      ? { leaves: [...new Set(contents.leaves.map(Number))] }
      : { question: toBase64(toBinary(QuestionSchema, contents.question)) };
  const request = JSON.stringify({ ...selection, stamps_by: stampsBy });
  const { bytes, headers } = await post("export", request, new AbortController().signal);
  const listed = new TextDecoder().decode(parseBase64(headers.get("x-muniment-warnings") ?? "", "warnings"));
  const warnings = listed ? (JSON.parse(listed) as string[]) : [];
  const isConfidential = Number(headers.get("x-muniment-confidential")) > 0;
  save({ name: `${markedStem(name, isConfidential)}.zip`, content: bytes });
  return { notStamped: Number(headers.get("x-muniment-not-stamped")), warnings };
}

function Outcome({ load }: { load: Load<Gaps> }): JSX.Element {
  const text = useText(EXPORT_TEXT);
  if (load.state === "loading") return <Loading text={text.running} />;
  if (load.state === "failed") {
    return (
      <Refusal problem={problemOf(load.error)}>
        <p>{text.notSaved}</p>
      </Refusal>
    );
  }
  const { notStamped, warnings } = load.value;
  return (
    <Notice tone={notStamped + warnings.length > 0 ? "warning" : "good"} title={text.saved}>
      <p>{text.check}</p>
      {notStamped > 0 && <p>{text.notStamped(notStamped)}</p>}
      {warnings.length > 0 && <p>{text.lacks}</p>}
      {warnings.map((warning) => (
        <Reason text={warning} />
      ))}
    </Notice>
  );
}

interface Props {
  /** The file's name, without its extension. */
  name: string;
  contents: Contents;
  caveat?: string | undefined;
}

export function PackageExport({ name, contents, caveat }: Props): JSX.Element | null {
  const [text, { bureaus }, bureauName] = [useText(EXPORT_TEXT), useDirectory(), useBureauName()];
  const [own, id] = [useActingBureau("exporter"), useId()];
  const [stampsBy, setStampsBy] = useState("");
  const [load, setLoad] = useState<Load<Gaps>>();
  if (own === undefined) return null;
  const start = (): void => {
    if (load?.state === "loading") return;
    setLoad({ state: "loading" });
    download(name, contents, stampsBy ? Number(stampsBy) : undefined).then(
      (value) => setLoad({ state: "ready", value }),
      (error: unknown) => setLoad({ state: "failed", error, retry: start, refresh: start }),
    );
  };
  return (
    <details class="package">
      <summary>{text.title}</summary>
      <p class="muted">
        {text.lead} {caveat}
      </p>
      <div class="fields">
        <div class="field">
          <label class="field-name" for={id}>
            {text.stampsBy}
          </label>
          <select id={id} value={stampsBy} onChange={(event) => setStampsBy(event.currentTarget.value)}>
            <option value="">{text.ownBureau}</option>
            {bureaus.map(
              ({ bureau }) => bureau !== own && <option value={bureau}>{bureauName(bureau)}</option>,
            )}
          </select>
        </div>
        <button type="button" aria-busy={load?.state === "loading"} onClick={start}>
          <Icon name="download" /> {text.download}
        </button>
      </div>
      {load && <Outcome load={load} />}
    </details>
  );
}
