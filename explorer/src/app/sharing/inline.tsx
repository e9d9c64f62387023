// Names and states of things, inside a line of text.

import type { JSX } from "preact";
import { useContext } from "preact/hooks";

import { SHARING_TEXT } from "../../text/sharing";
import { Joined, Named, Quoted, SurroundingsContext } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Notice, Status } from "../../ui/status";
import type { Tone } from "../../ui/status";
import type { Application } from "../generated/json";
import { thingHref } from "../route";
import type { Listed } from "./things";

export const APPLICATION_TONES: Readonly<Record<Application["state"], Tone>> = {
  waiting: "warning",
  approved: "good",
  refused: "bad",
  withdrawn: "plain",
  lapsed: "plain",
  closed: "plain",
};

export function ApplicationState({ of: { state } }: { of: Application }): JSX.Element {
  return <Status tone={APPLICATION_TONES[state]}>{useText(SHARING_TEXT).applicationStates[state]}</Status>;
}

export function DataSets({ codes }: { codes: readonly string[] }): JSX.Element {
  return (
    <Joined
      items={codes.map((code) => (
        <Named kind="dataSet" name={code} />
      ))}
    />
  );
}

export function DataSetLinks({ codes }: { codes: readonly string[] }): JSX.Element {
  const { linksToNewTab } = useContext(SurroundingsContext);

  const link = (code: string): JSX.Element => (
    <a href={thingHref("data-set", code)} target={linksToNewTab ? "_blank" : undefined}>
      <Named kind="dataSet" name={code} />
    </a>
  );
  return <Joined items={codes.map(link)} />;
}

export function Texts({ texts, ifNone }: { texts: readonly string[]; ifNone: string }): JSX.Element {
  return texts.length > 0 ? (
    <Joined
      items={texts.map((text) => (
        <Quoted text={text} />
      ))}
    />
  ) : (
    <>{ifNone}</>
  );
}

export function IncompleteNotice({ of }: { of: Listed }): JSX.Element | null {
  const text = useText(SHARING_TEXT);
  return of.incomplete ? <Notice tone="warning" title={text.incomplete} /> : null;
}
