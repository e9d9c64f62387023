// The pages of a record, an authorisation and a licence.

import { table } from "./table";

export const RECORD_TEXT = table(
  {
    meaning: "The proof shows what the bureau reported, and when. It does not show that the report is true.",
    download: "Download the receipt",
    authorisationTimeline: (index: bigint) => `Timeline of authorisation ${index}`,
    licenceTimeline: "Timeline of the licence",
    exchange: "All reports of this exchange",
    dataSet: "All records of this data set",
    authorisation: (index: bigint) => `Authorisation ${index}`,
    licence: "Licence",
    notGrant: "This record is not the grant of an authorisation.",
    terms: "Terms as granted",
    timeline: "Timeline",
    uses: "Reports of use",
    revocation: "Revocation",
    notRevoked: "None recorded",
    unknown: "Unknown",
    inEffect: "Takes effect {time}",
    timing: "A revocation takes effect no earlier than the ledger accepts it.",
  },
  {
    meaning: "该证明表明单位在何时报告了什么内容，并不表明所报内容属实。",
    download: "下载存证凭证",
    authorisationTimeline: (index) => `授权 ${index} 的时间线`,
    licenceTimeline: "该证照的时间线",
    exchange: "本次交换的全部报告",
    dataSet: "该数据集的全部记录",
    authorisation: (index) => `授权 ${index}`,
    licence: "证照",
    notGrant: "此记录不是授予授权的记录。",
    terms: "授予时的条款",
    timeline: "时间线",
    uses: "使用报告",
    revocation: "撤销时间",
    notRevoked: "无撤销记录",
    unknown: "无法确定",
    inEffect: "生效时间 {time}",
    timing: "撤销的生效时间不早于其入账时间。",
  },
);
