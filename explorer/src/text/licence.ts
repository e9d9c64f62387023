// The pages that check a licence.

import { grouped, table } from "./table";

export const LICENCE_TEXT = table(
  {
    lead: "Check whether the issuer has recorded a licence, and whether it is in force. A check records nothing.",
    number: "Licence number",
    check: "Check",
    licence: (number: string) => `Licence ${number}`,
    now: "Present state",
    states: {
      valid: ["Valid", "This does not say who holds it. Check the document and the person too."],
      consent_missing: [
        "Valid, but consent is missing",
        "Each use needs the holder’s consent. Get it before you rely on the licence, and report it with the use.",
      ],
      unknown: [
        "Unknown",
        "Compare the number and the issuer with the document, including capitals, brackets and full-width characters. It may be mistyped, very new or forged: ask the issuer.",
      ],
      not_yet_valid: ["Not valid yet", "Do not rely on it."],
      expired: [
        "Not valid: expired",
        "Do not rely on it. If the holder says that it was renewed, ask the issuer.",
      ],
      suspended: ["Not valid: suspended", "Do not rely on it."],
      revoked: ["Not valid: revoked", "Do not rely on it."],
      cannot_tell: ["Cannot tell", "The member runs a later release. Tell your administrator."],
    },
    noOwner: "This issuer is on no bureau’s list. Its licences are unknown until its bureau lists it.",
    termsWithheld:
      "This bureau cannot see the licence’s terms, nor any scheduled change. Check it at each use.",
    suspended: "Suspended",
    revokedFrom: "Revoked from",
    consent: "Consent",
    needsConsent: "Each use needs the holder’s consent",
    recent: (days: number) => `Licences that we issued or changed in the last ${days} days`,
    change: "What was recorded",
    day: "In effect from",
    noneRecent: "There are none.",
    tooMany: (count: number) =>
      `These are only the first ${grouped(count)}. Check a number to find any other.`,
  },
  {
    lead: "核验证照是否已由签发机关登记、是否有效。核验不会写入任何记录。",
    number: "证照编号",
    check: "核验",
    licence: (number) => `证照 ${number}`,
    now: "当前状态",
    states: {
      valid: ["有效", "此结果不说明持有人是谁，请同时核对证照原件和本人。"],
      consent_missing: [
        "有效，但缺少持有人同意",
        "每次使用均须经持有人同意。请先取得同意再采信，并在报告使用时一并载明。",
      ],
      unknown: [
        "查无此证",
        "请对照原件核对编号和签发机关，注意大小写、括号和全角字符。可能是输入有误、证照刚刚签发或系伪造，请向签发机关核实。",
      ],
      not_yet_valid: ["尚未生效", "请勿采信。"],
      expired: ["无效：已过期", "请勿采信。如持有人称已续期，请向签发机关核实。"],
      suspended: ["无效：已暂停", "请勿采信。"],
      revoked: ["无效：已吊销", "请勿采信。"],
      cannot_tell: ["无法判断", "该成员运行的是较新版本。请告知管理员。"],
    },
    noOwner: "该签发机关不在任何单位的名单中，列入名单之前无法查验其证照。",
    termsWithheld: "本单位无权查看该证照的条款及已预定的变更，每次使用前请重新核验。",
    suspended: "暂停期间",
    revokedFrom: "吊销生效时间",
    consent: "持有人同意",
    needsConsent: "每次使用均须经持有人同意",
    recent: (days) => `本单位最近 ${days} 天签发或变更的证照`,
    change: "登记事项",
    day: "生效日期",
    noneRecent: "没有此类证照。",
    tooMany: (count) => `以下仅为最早的 ${grouped(count)} 条。其他证照请按编号核验。`,
  },
);
