import { table } from "./table";

export const INBOX_TEXT = table(
  {
    lead: "What concerns one bureau, by the time at which the ledger accepted it, so that backdating hides nothing.",
    choose: "Choose a bureau",
    noBureau: "Your context names no bureau. Choose one above.",
    cases: "Cases that need an answer",
    noCases: "No case needs an answer.",
    allCases: "All cases against this bureau",
    awaiting: "Awaiting a reply",
    noneAwaiting: "No finding of this period awaits a reply.",
    notSummed: "These lines say what the records show, not who is at fault. Silence is no acceptance.",
    source: "Source",
    ownRecords: "Its own records",
    count: "Findings",
    lists: {
      changed: "Changed since the decision",
      awaiting: "Findings that await a reply",
      other: "Answered and other findings",
    },
    changedLead:
      "This bureau decided these findings, and their records have changed since. Each decision stands until a new reply, or a supervisor’s new case, changes it.",
    decideAgain: "How to decide again",
    reopened: "Cases that decide them again",
    served: "This bureau’s data, served without recorded cover",
    servedLead:
      "These concern other bureaus, which reply to them. Check whether an authorisation has yet to be entered, or whether the data should no longer be served.",
    reply: "How to reply",
    replyToAll: "How to reply to all",
    readOnly:
      "The explorer cannot write. Run one of these with your bureau’s context. To accept a finding establishes it.",
    text: "your reasons",
    notOwn: (bureau: string) =>
      `Only ${bureau} can reply, with “muniment finding accept”, “explain” or “deny”.`,
  },
  {
    lead: "涉及某一单位的问题和案件。按入账时间排列，倒填时间无法掩盖问题。",
    choose: "请选择单位",
    noBureau: "当前身份未指明所属单位。请在上方选择。",
    cases: "需要答复的案件",
    noCases: "没有需要答复的案件。",
    allCases: "涉及该单位的全部案件",
    awaiting: "待答复情况",
    noneAwaiting: "此期间没有待答复的问题。",
    notSummed: "各行只说明记录显示的情况，不表示谁有过错。未答复不视为承认。",
    source: "来源",
    ownRecords: "自身记录",
    count: "问题数",
    lists: { changed: "决定后有变化", awaiting: "待答复的问题", other: "已答复及其他问题" },
    changedLead:
      "该单位对这些问题作出决定后，有关记录发生了变化。在重新答复或由监督单位另行立案认定之前，原决定仍然有效。",
    decideAgain: "如何重新认定",
    reopened: "重新认定的案件",
    served: "该单位已提供但未见授权涵盖的数据",
    servedLead: "这些问题涉及其他单位，由其答复。请核对是否有授权尚未录入，或是否应停止提供数据。",
    reply: "如何答复",
    replyToAll: "如何一并答复",
    readOnly:
      "账本浏览器不能写入。请以本单位身份运行其中一条命令：accept 为承认，explain 为说明，deny 为否认。问题一经承认即为已认定。",
    text: "答复内容",
    notOwn: (bureau) => `只有${bureau}可以答复，所用命令为“muniment finding accept”“explain”或“deny”。`,
  },
);
