// A verification, step by step.

import type { ComponentChildren, JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { OUTCOME_TEXT, STEP_TEXT } from "../text/verification";
import type { Failure, Step } from "../verifier";
import { Fill } from "./inline";
import { useText } from "./preferences";
import { Notice, Status, Verified } from "./status";

const TONES = { passed: "good", failed: "bad", skipped: "plain" } as const;

export function Steps({ steps, failed }: { steps: readonly Step[]; failed?: Step }): JSX.Element {
  const [text, stepText] = [useText(COMMON_TEXT), useText(STEP_TEXT)];
  const end = failed ? steps.indexOf(failed) : steps.length;
  const item = (step: Step, position: number): JSX.Element => {
    const state = position < end ? "passed" : position === end ? "failed" : "skipped";
    const [name, meaning] = stepText[step];
    return (
      <li key={step} class={state}>
        <b>{name}</b> <Status tone={TONES[state]}>{text.stepState[state]}</Status>
        <p>{state === "passed" ? meaning : text.notConfirmed + meaning}</p>
      </li>
    );
  };
  return (
    <ol class="steps" aria-label={text.steps}>
      {steps.map(item)}
    </ol>
  );
}

/** A verification that has passed: one mark, which opens into its steps. */
export function VerifiedMark({
  steps,
  children,
}: {
  steps: readonly Step[];
  children?: ComponentChildren;
}): JSX.Element {
  return (
    <details class="verified">
      <summary>
        <Verified />
      </summary>
      <Steps steps={steps} />
      {children}
    </details>
  );
}

interface FailedProps {
  failure: Failure;
  steps: readonly Step[];
  children?: ComponentChildren;
}

export function FailedVerification({ failure, steps, children }: FailedProps): JSX.Element {
  const [title, remedy] = useText(OUTCOME_TEXT)[failure.outcome];
  const [name] = useText(STEP_TEXT)[failure.step];
  const values = { step: <b>{name}</b> };
  return (
    <>
      <Notice tone="bad" title={title}>
        <p>
          <Fill text={useText(COMMON_TEXT).failedStep} values={values} />
        </p>
        <Reason text={failure.reason} />
        <p>{remedy}</p>
        {children}
      </Notice>
      <Steps steps={steps} failed={failure.step} />
    </>
  );
}

/** A program's own message, which is in English and may quote its input. */
export function Reason({ text }: { text: string }): JSX.Element {
  return (
    <p class="reason" lang="en">
      <bdi>{text}</bdi>
    </p>
  );
}
