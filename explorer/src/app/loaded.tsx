// The states of anything that is loaded.

import type { ComponentChildren, JSX } from "preact";
import { useContext, useEffect } from "preact/hooks";

import { CONSOLE_TEXT } from "../text/console";
import { REFUSAL_TEXT } from "../text/refusals";
import type { RefusalCode } from "../text/refusals";
import { REPORT_TEXT } from "../text/report";
import { SEARCH_TEXT } from "../text/search";
import { PROBLEM_TEXT, SHELL_TEXT } from "../text/shell";
import { grouped } from "../text/table";
import { Fill, Quoted } from "../ui/inline";
import { useText, WordingContext } from "../ui/preferences";
import { Loading, Notice } from "../ui/status";
import { FailedVerification, Reason } from "../ui/steps";
import type { Load } from "../ui/use-load";
import { SignInLink } from "./console/login";
import { problemOf, VerificationError } from "./data/api";
import type { Problem, ProblemClass } from "./data/api";
import { InputError, StartRequiredError } from "./search/values";

const FILLING_POLL_MS = 2000;

/** Repeating the call can help with these. */
const TRANSIENT: readonly ProblemClass[] = [
  "gone",
  "unavailable",
  "session",
  "unlisted",
  "settings",
  "rate",
  "other",
];

/** A program's English message. The console folds it away, because its readers cannot act on it. */
export function AdministratorDetail({ text }: { text: string }): JSX.Element | null {
  const [{ forAdministrator }, isConsole] = [useText(CONSOLE_TEXT), useContext(WordingContext) !== undefined];
  if (!text) return null;
  if (!isConsole) return <Reason text={text} />;
  return (
    <details>
      <summary>{forAdministrator}</summary>
      <Reason text={text} />
    </details>
  );
}

/** What a person needs in order to be admitted again. */
export function LoginHelp({ problem }: { problem: Problem }): JSX.Element | null {
  if (problem.class === "session") return <SignInLink />;
  if (problem.class !== "unlisted") return null;
  return (
    <p>
      <code class="subject">{problem.subject}</code>
    </p>
  );
}

export function refusalCode({ code = "" }: Problem): RefusalCode | undefined {
  return Object.hasOwn(REFUSAL_TEXT.en, code) ? (code as RefusalCode) : undefined;
}

/** A headline, and what to do. */
export function useExplanation(problem: Problem): readonly string[] {
  const refusals = useText(REFUSAL_TEXT);
  const problems = useText(PROBLEM_TEXT);

  const code = refusalCode(problem);
  return code ? refusals[code] : problems[problem.class];
}

export function ProblemNotice({ problem, retry }: { problem: Problem; retry?: () => void }): JSX.Element {
  const [title, remedy] = useExplanation(problem);
  const text = useText(SHELL_TEXT);
  return (
    <Notice tone={["empty", "deleted"].includes(problem.class) ? "plain" : "bad"} title={title}>
      <p>{remedy}</p>
      <LoginHelp problem={problem} />
      {problem.class !== "unlisted" && <AdministratorDetail text={problem.message} />}
      {retry && TRANSIENT.includes(problem.class) && (
        <button type="button" onClick={retry}>
          {text.retry}
        </button>
      )}
    </Notice>
  );
}

function FillingNotice({ problem, refresh }: { problem: Problem; refresh: () => void }): JSX.Element {
  const [title, detail] = useText(PROBLEM_TEXT).filling;
  const { recordsRead } = useText(REPORT_TEXT);
  const { progress } = problem;

  useEffect(() => {
    const timer = setTimeout(refresh, FILLING_POLL_MS);
    return () => clearTimeout(timer);
  }, [refresh]);

  return (
    <Notice tone="plain" title={title}>
      <p>{detail}</p>
      {progress && (
        <label>
          <progress value={progress.done} max={progress.total} /> {recordsRead} {grouped(progress.done)} /{" "}
          {grouped(progress.total)}
        </label>
      )}
    </Notice>
  );
}

function InputNotice({ error: { field, value, form, fault } }: { error: InputError }): JSX.Element {
  const text = useText(SEARCH_TEXT);
  const values = { field: text.fields[field], value: <Quoted text={value} />, form: text.forms[form] };
  return (
    <Notice tone="bad" title={text.invalid}>
      <p>
        <Fill text={text.expected} values={values} />
      </p>
      {fault && <p>{text.faults[fault]}</p>}
    </Notice>
  );
}

function StartNotice({ error: { bureau, prefix } }: { error: StartRequiredError }): JSX.Element {
  const text = useText(SEARCH_TEXT);
  const values = {
    bureau: <Quoted text={bureau} />,
    prefix: <Quoted text={prefix} />,
    field: text.fields.since,
  };
  return (
    <Notice tone="bad" title={text.startRequired}>
      <p>
        <Fill text={text.startRequiredDetail} values={values} />
      </p>
    </Notice>
  );
}

export function Loaded<T>({
  load,
  children,
}: {
  load: Load<T>;
  children: (value: T) => ComponentChildren;
}): JSX.Element {
  if (load.state === "loading") return <Loading />;
  if (load.state === "ready") return <>{children(load.value)}</>;
  const { error, retry, refresh } = load;
  if (error instanceof VerificationError)
    return <FailedVerification failure={error.failure} steps={error.steps} />;
  if (error instanceof InputError) return <InputNotice error={error} />;
  if (error instanceof StartRequiredError) return <StartNotice error={error} />;

  const problem = problemOf(error);
  if (problem.class === "filling") return <FillingNotice problem={problem} refresh={refresh} />;
  return <ProblemNotice problem={problem} retry={retry} />;
}
