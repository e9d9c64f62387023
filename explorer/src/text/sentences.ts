// What a record of a common kind says. A name in braces is a field of its body.

import type { BodyName } from "./schema";
import { table } from "./table";

const en = {
  accessExecuted: "{consumer} accessed {dataSet} of {provider}.",
  accessRefused: "{provider} refused {consumer} access to {dataSet}.",
  accessFailed: "{consumer} tried to access {dataSet} of {provider}, and the access failed.",
  dataDelivered: "{provider} delivered {dataSet} to {consumer}.",
  deliveryAcknowledged: "{consumer} confirmed a delivery from {provider}.",
  cataloguePublished: "{provider} published {dataSet} in the catalogue as “{title}”.",
  catalogueWithdrawn: "{dataSet} was withdrawn from the catalogue.",
  sharingApplied: "{applicant} applied for {dataSets}.",
  applicationWithdrawn: "Application {application} was withdrawn.",
  authorisationGranted: "{grantor} authorised {grantee} to use {dataSets}.",
  authorisationDenied: "{grantor} denied application {application}.",
  authorisationAmended: "The terms of authorisation {authorisation} were amended.",
  authorisationSuspended: "Authorisation {authorisation} was suspended.",
  authorisationResumed: "Authorisation {authorisation} was resumed.",
  authorisationRevoked: "Authorisation {authorisation} was revoked.",
  licenceIssued: "{issuer} issued {licence}.",
  licenceChanged: "{issuer} changed {licence}.",
  licenceSuspended: "{issuer} suspended {licence}, {period}.",
  licenceResumed: "{issuer} resumed {licence}. Its suspension was {period}.",
  licenceRevoked: "{issuer} revoked {licence}.",
  licenceUsed: "{relying} relied on {licence}.",
  licenceChecked: "{relying} checked whether {licence} is valid.",
  usageReported: "{consumer} reported its use of authorisation {authorisation}, {period}.",
  onwardTransferConsented: "{provider} allowed data to be passed on to {recipient}.",
  dataRecalled: "{provider} recalled the data shared under authorisation {authorisation}.",
  dataDestroyed: "{consumer} destroyed the data received under authorisation {authorisation}.",
  bureauRegistered: "“{name}” was proposed as bureau {number}.",
  bureauUpdated: "A new entry was proposed for bureau {number}, “{name}”.",
  corrected: "A correction of “{field}” in record {target}: {value}",
  annotated: "A remark on record {target}: {note}",
  caseOpened: "It opens a case about records {leaves}: {ground}",
  caseClosed: "It closes case {case} as “{result}”: {finding}",
} satisfies Partial<
  Record<BodyName | "accessRefused" | "accessFailed" | "licenceChecked" | "licenceResumed", string>
>;

export const SENTENCES = table(en, {
  accessExecuted: "{consumer} 访问了 {provider} 的数据集 {dataSet}。",
  accessRefused: "{provider} 拒绝了 {consumer} 对 {dataSet} 的访问。",
  accessFailed: "{consumer} 尝试访问 {provider} 的数据集 {dataSet}，访问失败。",
  dataDelivered: "{provider} 向 {consumer} 交付了 {dataSet}。",
  deliveryAcknowledged: "{consumer} 确认收到 {provider} 交付的数据。",
  cataloguePublished: "{provider} 将 {dataSet} 以“{title}”为名发布到共享目录。",
  catalogueWithdrawn: "{dataSet} 已从共享目录中撤销。",
  sharingApplied: "{applicant} 申请使用 {dataSets}。",
  applicationWithdrawn: "申请 {application} 已撤回。",
  authorisationGranted: "{grantor} 授权 {grantee} 使用 {dataSets}。",
  authorisationDenied: "{grantor} 未批准申请 {application}。",
  authorisationAmended: "授权 {authorisation} 的条款已变更。",
  authorisationSuspended: "授权 {authorisation} 已暂停。",
  authorisationResumed: "授权 {authorisation} 已恢复。",
  authorisationRevoked: "授权 {authorisation} 已撤销。",
  licenceIssued: "{issuer} 签发了证照 {licence}。",
  licenceChanged: "{issuer} 变更了证照 {licence}。",
  licenceSuspended: "{issuer} 暂停了证照 {licence}（{period}）。",
  licenceResumed: "{issuer} 恢复了证照 {licence}，此前的暂停期间为 {period}。",
  licenceRevoked: "{issuer} 吊销了证照 {licence}。",
  licenceUsed: "{relying} 使用了证照 {licence}。",
  licenceChecked: "{relying} 核验了证照 {licence} 是否有效。",
  usageReported: "{consumer} 报告了授权 {authorisation} 的使用情况，期间为 {period}。",
  onwardTransferConsented: "{provider} 同意将数据转供给 {recipient}。",
  dataRecalled: "{provider} 召回了依据授权 {authorisation} 共享的数据。",
  dataDestroyed: "{consumer} 销毁了依据授权 {authorisation} 获得的数据。",
  bureauRegistered: "提议将“{name}”登记为第 {number} 号单位。",
  bureauUpdated: "提议变更第 {number} 号单位“{name}”的登记信息。",
  corrected: "更正记录 {target} 的“{field}”：{value}",
  annotated: "对记录 {target} 的批注：{note}",
  caseOpened: "就记录 {leaves} 立案：{ground}",
  caseClosed: "案件 {case} 结案，结论为“{result}”：{finding}",
});

/** What a remark or a ground says if it has the form of a reply or of a case against a bureau. */
export const FOLLOW_UP_SENTENCES = table(
  {
    verbs: { accept: "accepts", explain: "explains", deny: "denies" },
    records: (count: number): string => (count === 1 ? "record" : "records"),
    reply: "It {verb} “{type}”, concerning {noun} {leaves}. {text}",
    replyToAll:
      "It {verb} all remaining findings of “{type}” that the submitter of record {upTo} reported up to that record. {text}",
    case: "It opens a case of “{type}” against {bureau}, concerning {noun} {leaves}, to be answered by {time}. {text}",
  },
  {
    verbs: { accept: "承认", explain: "说明", deny: "否认" },
    records: () => "记录",
    reply: "就{noun} {leaves}，{verb}“{type}”。{text}",
    replyToAll: "就记录 {upTo} 的提交单位截至该记录提出的其余全部问题，{verb}“{type}”。{text}",
    case: "就{noun} {leaves} 对{bureau}立案，事项为“{type}”，答复期限为 {time}。{text}",
  },
);
