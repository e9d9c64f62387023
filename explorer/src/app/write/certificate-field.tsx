// The certificate of a destruction. The ledger gets only the SHA-256 of a random salt followed by the file.

import { sha256 } from "@noble/hashes/sha2.js";
import type { JSX } from "preact";

import { FORM_TEXT } from "../../text/forms";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { save } from "../download";
import { Field } from "./inputs";
import type { Editing } from "./task";

const SALT_BYTES = 32;

export function CertificateField({ draft, change }: Editing): JSX.Element {
  const text = useText(FORM_TEXT);

  const take = async (file: File | undefined): Promise<void> => {
    change({ certificate: undefined });

    // A file that cannot be read counts as none, which the review refuses.
    const content = await file?.arrayBuffer().catch(() => undefined);
    if (!file || !content) return;

    const salt = crypto.getRandomValues(new Uint8Array(SALT_BYTES));
    const digest = sha256.create().update(salt).update(new Uint8Array(content)).digest();
    save({ name: `${file.name}.salt`, content: salt });
    change({ certificate: { name: file.name, digest: [...digest] } });
  };

  return (
    <>
      <Field name={text.certificate} hint={text.certificateHint}>
        {(attributes) => (
          <input
            {...attributes}
            type="file"
            onChange={(event) => void take(event.currentTarget.files?.[0])}
          />
        )}
      </Field>
      {draft.certificate && <Notice tone="warning" title={text.keepSalt(draft.certificate.name)} />}
    </>
  );
}
