import type { JSX } from "preact";

import { CONSOLE_TEXT } from "../../text/console";
import { Joined, Quoted } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import type { Staff } from "../generated/json";
import { SignOutButton } from "./login";

/** Who is signed in, and with which roles. */
export function Account({ staff, onSignedOut }: { staff: Staff; onSignedOut: () => void }): JSX.Element {
  const text = useText(CONSOLE_TEXT);
  if (staff.demo) return <Status tone="warning">{text.demo}</Status>;
  return (
    <>
      <span>
        {text.signedInAs} <Quoted text={staff.subject} />
      </span>
      <span>
        {text.roles}{" "}
        <span class="quoted">
          <Joined items={staff.roles.map((role) => text.roleNames[role])} />
        </span>
      </span>
      <SignOutButton onSignedOut={onSignedOut} />
    </>
  );
}
