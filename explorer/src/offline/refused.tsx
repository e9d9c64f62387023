import type { JSX } from "preact";

import { MIB } from "../package";
import { OFFLINE_TEXT } from "../text/offline";
import { Fill, Quoted } from "../ui/inline";
import { useText } from "../ui/preferences";
import { Notice } from "../ui/status";
import { Reason } from "../ui/steps";
import { FileError } from "./check";

interface Props {
  text: string;
  file: File;
  bytesMax?: number;
  reason?: string;
}

export function Refused({ text, file, bytesMax = 0, reason }: Props): JSX.Element {
  const { refused, notCertificate } = useText(OFFLINE_TEXT);
  return (
    <Notice tone="bad" title={refused}>
      <p>
        <Fill text={text} values={{ name: <Quoted text={file.name} />, limit: bytesMax / MIB }} />
      </p>
      {reason && <Reason text={reason} />}
      <p>{notCertificate}</p>
    </Notice>
  );
}

/** What was thrown while `evidence` was checked. */
export function RefusedByError({ error, evidence }: { error: unknown; evidence: File }): JSX.Element {
  const { refusals } = useText(OFFLINE_TEXT);
  if (!(error instanceof FileError))
    return <Refused text={refusals.unreadable} file={evidence} reason={String(error)} />;
  return <Refused text={refusals[error.refusal]} file={error.file} bytesMax={error.bytesMax} />;
}
