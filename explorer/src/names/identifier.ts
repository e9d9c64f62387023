// The syntax of identifiers, as members check it. Members also refuse personal data, which this does not look for.

import { utf8 } from "../verifier/bytes";

const BYTES_MAX = 256;

/** Why no record can have an identifier. The last four are schemes with a syntax of their own. */
export type IdentifierFault =
  "noScheme" | "scheme" | "noValue" | "tooLong" | "invisible" | "uscc" | "gbt2260" | "catalogue" | "xroad";

/** The ledger's fixed list of characters that show nothing, or change how others are shown. */
const HIDDEN =
  /[\p{Cc}\xad\u061c\u115f\u1160\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\u180e\u2800\u3164\ufeff\uffa0\ufff0-\ufffb\u{1bca0}-\u{1bca3}\u{1d173}-\u{1d17a}\u{e0000}-\u{e00ff}\u{e01f0}-\u{e0fff}]|\u034f|\u17b4|\u17b5/u;
/** Invisible too, but some scripts need them. A text may have them, and an identifier may not. */
const SHAPING = /[\u180b-\u180d]|\u180f|\u200c|\u200d|[\ufe00-\ufe0f]|[\u{e0100}-\u{e01ef}]/u;

/** Whether a text has a character that no field of a record may have. */
export function hasHidden(text: string): boolean {
  return HIDDEN.test(text);
}

const CREDIT_CODE_ALPHABET = "0123456789ABCDEFGHJKLMNPQRTUWXY";

/** GB 32100: with the weights 3^i, the first 17 characters and the check character add up to 0 modulo 31. */
function isCreditCode(value: string): boolean {
  const digits = Array.from(value, (character) => CREDIT_CODE_ALPHABET.indexOf(character));
  const sum = digits.reduce((all, digit, at) => all + digit * (at < 17 ? 3 ** at : 1), 0);
  return digits.length === 18 && !digits.includes(-1) && sum % 31 === 0;
}

/** GB/T 2260: a province, a city and a county, which needs its city. */
const REGION = /^(1[1-5]|2[1-3]|3[1-7]|4[1-6]|5[0-4]|6[1-5]|71|8[12])(0000|(?!00)\d{4})$/;
const CATALOGUE_CODE = /^\d{1,20}(\/\d{1,20}){1,3}$/;
/** Only the subsystem of a service may be empty. */
const XROAD_PATH = /^[^/]+\/[^/]+\/[^/]+((\/[^/]*)?\/[^/]+)?$/;
const NOT_IN_XROAD = /[^!-~\x80-\uffff]|[:;\\%]/;

/** Why no record can have exactly this identifier, or `undefined` if one can. */
export function identifierFault(name: string): IdentifierFault | undefined {
  const colon = name.indexOf(":");
  const [scheme, value] = [name.slice(0, colon), name.slice(colon + 1)];
  if (colon < 0) return "noScheme";
  if (utf8(name).length > BYTES_MAX) return "tooLong";
  if (value === "") return "noValue";
  switch (scheme) {
    case "uscc":
      return isCreditCode(value) ? undefined : scheme;
    case "gbt2260":
      return REGION.test(value) ? undefined : scheme;
    case "catalogue":
      return CATALOGUE_CODE.test(value) ? undefined : scheme;
    case "xroad":
      return XROAD_PATH.test(value) && !NOT_IN_XROAD.test(value) ? undefined : scheme;
    default:
      if (!/^[a-z0-9-]{2,32}$/.test(scheme)) return "scheme";
      return /\p{Zs}/u.test(value) || hasHidden(value) || SHAPING.test(value) ? "invisible" : undefined;
  }
}
