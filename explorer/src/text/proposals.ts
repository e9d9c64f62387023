import { table } from "./table";

export const PROPOSALS_TEXT = table(
  {
    lead: "Changes to the ledger’s members and rules that were proposed in the last 30 days.",
    none: "There are no proposals.",
    proposal: (leaf: number) => `Proposal ${leaf}`,
    deletes: (time: string) =>
      `If this is adopted, members permanently delete the reports that were accepted before ${time}.`,
    deletesNothing: "If this is adopted, a planned deletion of reports is cancelled.",
    approvals: "Approved by",
    state: "State",
    pending: (count: number, needed: number) => `Pending, with ${count} of ${needed} approvals`,
    adopted: "Adopted by record {record}",
    approved: "Your bureau has approved this.",
    howToApprove: "This page cannot approve. If your bureau agrees, its administrator runs:",
  },
  {
    lead: "最近 30 天内提出的有关账本成员和规则的变更。",
    none: "没有提案。",
    proposal: (leaf) => `提案 ${leaf}`,
    deletes: (time) => `此提案通过后，各成员将永久删除 ${time} 之前接收的上报记录。`,
    deletesNothing: "此提案通过后，原定的上报记录删除将取消。",
    approvals: "已同意的单位",
    state: "状态",
    pending: (count, needed) => `待通过：需 ${needed} 个单位同意，已有 ${count} 个`,
    adopted: "已通过（记录 {record}）",
    approved: "本单位已同意此提案。",
    howToApprove: "本页面不能批准提案。如本单位同意，请管理员运行：",
  },
);
