// What a package's certificate does not prove.

import type { JSX } from "preact";

import type { Package, Row } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { PACKAGE_TEXT } from "../../text/package";
import { Fill, Joined } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { FileName } from "./file-name";

const NAMES_MAX = 8;

/** A heading and its text, in which `{names}` stands for the files. */
function Limit({
  text: [title, detail = ""],
  files = [],
}: {
  text: readonly string[];
  files?: readonly string[];
}): JSX.Element {
  const { more } = useText(COMMON_TEXT);
  const items = files.slice(0, NAMES_MAX).map((name) => <FileName name={name} />);
  const rest = files.length > NAMES_MAX && ` ${more(files.length - NAMES_MAX)}`;
  return (
    <li>
      <b>{title}</b> <Fill text={detail} values={{ names: [<Joined items={items} />, rest] }} />
    </li>
  );
}

export function NotChecked({ of, rows }: { of: Package; rows: readonly Row[] }): JSX.Element {
  const { notChecked: title, limits } = useText(PACKAGE_TEXT);
  const { signatures, others } = of.contents.listing;
  const stamped = rows.filter(({ size }) => of.tokens.has(size)).length;
  return (
    <section aria-label={title}>
      <h3>{title}</h3>
      <ul class="limits">
        <Limit
          text={of.tokens.size > 0 ? limits.stamps(of.tokens.size, stamped, rows.length) : limits.noStamps}
        />
        <Limit text={limits.truth} />
        <Limit text={limits.later} />
        <Limit text={limits.source} />
        {signatures.length > 0 && <Limit text={limits.signatures} files={signatures} />}
        {others.length > 0 && <Limit text={limits.others} files={others} />}
      </ul>
    </section>
  );
}
