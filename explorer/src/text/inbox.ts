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
    notSummed:
      "A claim is only its claimant’s word, so these lines are never added up. Silence is no acceptance.",
    source: "Source",
    ownRecords: "Its own records",
    count: "Findings",
    awaitingList: "Findings that await a reply",
    otherList: "Answered and other findings",
    reply: "How to reply",
    replyToAll: "How to reply to all",
    readOnly:
      "The explorer cannot write. Run one of these with your bureau’s context. To accept makes a claim a fact.",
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
    notSummed: "主张只是提出方的陈述，因此各行不作加总。未答复不视为承认。",
    source: "来源",
    ownRecords: "自身记录",
    count: "问题数",
    awaitingList: "待答复的问题",
    otherList: "已答复及其他问题",
    reply: "如何答复",
    replyToAll: "如何一并答复",
    readOnly:
      "账本浏览器不能写入。请以本单位身份运行其中一条命令：accept 为承认，explain 为说明，deny 为否认。主张一经承认即成为事实。",
    text: "答复内容",
    notOwn: (bureau) => `只有${bureau}可以答复，所用命令为“muniment finding accept”“explain”或“deny”。`,
  },
);
