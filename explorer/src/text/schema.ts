// Names of kinds, fields and enumerated values. The English ones follow from the protobuf names.

import type * as pb from "../gen/muniment/v1/record_pb";
import { table } from "./table";

type Body = Exclude<pb.Record["body"], { case: undefined }>;
export type BodyName = Body["case"];

type KeysOf<T> = T extends unknown ? Exclude<keyof T, `$${string}` | "body" | "anchored"> : never;
type FieldName = KeysOf<Body["value"] | pb.Record | pb.Actor | pb.Stream | pb.Item | pb.Word>;
type ValueName = KeysOf<
  | typeof pb.AuthenticationMethod
  | typeof pb.LicenceUse
  | typeof pb.Outcome
  | typeof pb.Result
  | typeof pb.Role
  | typeof pb.ShareClass
  | typeof pb.SharingMode
  | typeof pb.Side
  | typeof pb.Visibility
>;

// prettier-ignore
const KINDS: Record<BodyName | "derived" | "prune", string> = {
  bureauRegistered: "单位登记", bureauUpdated: "单位信息变更", bureauSuspended: "单位暂停",
  certificateBound: "证书绑定", certificateRevoked: "证书吊销",
  cataloguePublished: "目录发布", catalogueUpdated: "目录更新", catalogueWithdrawn: "目录撤销",
  sharingApplied: "共享申请", applicationWithdrawn: "申请撤回",
  authorisationGranted: "授予授权", authorisationDenied: "不予授权", authorisationAmended: "授权变更",
  authorisationSuspended: "授权暂停", authorisationResumed: "授权恢复", authorisationRevoked: "授权撤销",
  accessExecuted: "数据访问", subjectsListed: "数据主体清单",
  dataDelivered: "数据交付", deliveryAcknowledged: "交付确认",
  licenceIssued: "证照签发", licenceChanged: "证照变更", licenceSuspended: "证照暂停",
  licenceRevoked: "证照吊销", licenceUsed: "证照使用",
  usageReported: "使用情况报告", onwardTransferConsented: "同意转供",
  dataRecalled: "数据召回", dataDestroyed: "数据销毁",
  objectionRaised: "提出异议", objectionAnswered: "异议答复",
  disputeOpened: "发起争议", disputeEscalated: "争议上报", disputeDecided: "争议裁定",
  caseOpened: "立案", caseClosed: "结案", corrected: "更正", annotated: "批注",
  legalHoldSet: "证据保全", legalHoldLifted: "解除保全", subjectKeyDestroyed: "主体密钥销毁",
  disclosed: "披露", ledgerRead: "账本查阅",
  policyAdopted: "采用策略", calendarAdopted: "采用工作日历", vocabularyAdopted: "采用词表",
  ruleSetAdopted: "采用规则版本", memberAdmitted: "成员加入", memberCapabilities: "成员能力声明",
  memberRemoved: "成员移除", recovery: "账本恢复", proposalWithdrawn: "提案撤回", anchor: "外部锚定",
  derived: "状态摘要", prune: "到期清理",
};

// prettier-ignore
const FIELDS: Record<FieldName | "timestampToken" | "fromMs" | "toMs", string> = {
  accesses: "访问次数", actor: "操作方", admissionKey: "提交签名公钥", answer: "答复", applicant: "申请方",
  application: "申请", assuranceLevel: "认证等级", authentication: "认证方式", authorisation: "授权",
  basis: "依据", build: "软件版本", bureau: "单位", bytes: "字节数", case: "案件", caseTag: "办件标识",
  certificate: "证书", certificateDigest: "销毁证明摘要", chain: "证书链", checkpoint: "检查点", code: "代码",
  condition: "共享条件", consentDigest: "同意书摘要", consentRequired: "须经持有人同意", consumer: "使用方",
  cosigningKey: "联署公钥", dataSet: "数据集", dataSets: "数据集", daysOff: "休息日", decision: "裁定",
  digest: "摘要", dispute: "争议", document: "文件", documentDigest: "文件摘要", dueMs: "期限",
  effectiveMs: "声明的生效时间", entry: "目录条目", exchange: "交换编号", expectedRowsPerMonth: "预计每月行数",
  field: "字段", fileReference: "文件编号", finding: "结论", fingerprint: "证书指纹", grantee: "被授权方",
  grantor: "授权方", ground: "事由", historic: "历史记录", hold: "保全", holderTag: "持有人标识", id: "编号",
  issuer: "签发机关", items: "数据项", keyId: "密钥编号", knownSize: "已知记录数", label: "名称",
  leaves: "相关记录", ledgerId: "账本标识", legalBasis: "法律依据", level: "层级", licence: "证照",
  logKey: "日志公钥", matter: "办理事项", mode: "方式", modes: "共享方式", name: "名称", nodeId: "节点编号",
  note: "批注", number: "编号", objection: "异议", occurredAt: "发生时间", onwardAllowed: "允许转供",
  outcome: "结果", period: "期间", personalData: "含个人信息", possession: "密钥持有证明",
  previousOrigin: "原账本名称", processor: "受托处理方", proposal: "提案", provider: "提供方", purpose: "用途",
  purposes: "用途", quotaRows: "行数配额", reader: "查阅方", reads: "查阅次数", reason: "原因", recall: "召回",
  recipient: "接收方", references: "引用的记录", region: "行政区划", relying: "用证单位",
  requestBytes: "请求字节数", requestDigest: "请求摘要", responseBytes: "响应字节数",
  responseDigest: "响应摘要", result: "结果", roles: "角色", rows: "行数", rules: "规则版本",
  rulesMax: "支持的最高规则版本", scenario: "应用场景", schemaVersion: "格式版本", scope: "范围",
  sensitivity: "敏感级别", sequence: "序号", shareClass: "共享类型", side: "报告方", stream: "记录流",
  subjectSet: "主体集合摘要", subjectTags: "主体标识", subjects: "涉及人数", submitter: "提交单位",
  supervisor: "监督单位", system: "系统", tag: "人员标识", target: "所涉记录", terminal: "终端",
  terms: "授权条款", tier: "层级", timestampToken: "可信时间戳", title: "名称", type: "类型", valid: "有效期", value: "更正值",
  fromMs: "起", toMs: "止", version: "版本", visibility: "可见性", words: "词条", year: "年份",
};

// prettier-ignore
const VALUES: Record<ValueName, string> = {
  UNSPECIFIED: "未说明", CERTIFICATE: "数字证书", PASSWORD: "口令", TOKEN: "动态口令", FACE_MATCH: "人脸比对",
  FEDERATED: "联合认证", DEFERRED: "延后披露", HIDDEN: "保密", PROVIDER: "提供方", CONSUMER: "使用方",
  SUPERVISOR: "监督单位", AUDITOR: "审计单位", PROCESSOR: "受托处理方", UNCONDITIONAL: "无条件共享",
  CONDITIONAL: "有条件共享", NOT_SHARED: "不予共享", INTERFACE: "接口", FILE: "文件", DATABASE: "库表",
  VERIFICATION: "核验", SUCCEEDED: "成功", REFUSED: "被拒绝", FAILED: "失败", SHOWN: "亮证", FETCHED: "调用",
  CHECKED: "核验", UPHELD: "成立", PARTLY_UPHELD: "部分成立", DISMISSED: "不成立",
};

const ENGLISH: Partial<Record<string, string>> = {
  derived: "State digest",
  dueMs: "Due",
  effectiveMs: "Stated effective time",
  fromMs: "From",
  id: "ID",
  leaves: "Records",
  relying: "Relying party",
  side: "Reported by",
  toMs: "To",
};

/** `data_set` as `dataSet`. Other names stay as they are. */
export function camelCase(name: string): string {
  return name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

/** A correction's field is free text, and could name an inherited property. */
function lookUp(names: Partial<Record<string, string>>, name: string): string | undefined {
  return Object.hasOwn(names, camelCase(name)) ? names[camelCase(name)] : undefined;
}

function english(name: string): string {
  const words = name.replace(/_|(?<=[a-z])(?=[A-Z])/g, " ").toLowerCase();
  return lookUp(ENGLISH, name) ?? words.charAt(0).toUpperCase() + words.slice(1);
}

function chinese(names: Partial<Record<string, string>>): (name: string) => string {
  return (name) => lookUp(names, name) ?? name;
}

export const SCHEMA_TEXT = table(
  { kind: english, field: english, value: english },
  { kind: chinese(KINDS), field: chinese(FIELDS), value: chinese(VALUES) },
);
