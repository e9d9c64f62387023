// Why the console refuses a write or an export.

import { table } from "./table";

type Explained = readonly [headline: string, remedy: string];

/** By code. `{first}` and `{second}` stand for the records that a refusal names. */
const en = {
  no_choice: ["A choice is missing", "Choose one of the options."],
  no_deadline: ["The deadline is missing", "Choose a day."],
  no_role: ["You do not have the role for this", "Ask your administrator for it."],
  no_text: ["The text is missing", "Give your reasons."],
  long_text: ["The text is too long", "Shorten it to about 1,900 letters, or 630 Chinese characters."],
  personal_data: [
    "The text seems to contain personal data",
    "Remove anything that looks like an ID, telephone or bank card number. A record can never be changed.",
  ],
  invalid_text: ["The text has characters that cannot be recorded", "If you pasted it, type it instead."],
  old_rules: [
    "The ledger does not take replies and cases yet",
    "Its members must first adopt rules version 4. Tell your administrator.",
  ],
  no_finding: [
    "There is no such finding for your bureau to answer",
    "The record may have been corrected meanwhile. Reload the page.",
  ],
  several_types: ["The record has findings of several types", "Reply to each of them in the inbox."],
  not_accused: ["This is not about your bureau", "Only the bureau concerned can reply."],
  case_as_whole: ["A case is answered as a whole", "Reply to it on the Cases page."],
  accepted: [
    "Your bureau has already accepted this",
    "Record {second} accepts the finding in record {first}. To replace that, retract the acceptance below.",
  ],
  corrected: [
    "The record has been corrected",
    "Read each of the records {first}, with all corrections, of which the last is record {second}. Then say so below.",
  ],
  too_many_corrections: [
    "The records have too many corrections for one write",
    "Take fewer records at a time, or ask your administrator.",
  ],
  no_case: ["There is no such case for your bureau", "Reload the page."],
  too_many_records: ["These are too many records", "A case takes up to 64, and a package up to 10,000."],
  not_concerned: [
    "A record does not concern that bureau",
    "Choose the bureau that is a party to all of the records.",
  ],
  closed: ["The case is already closed", "Reload the page to see its outcome."],
  not_supervisor: [
    "Your bureau may not do this",
    "Only a supervisor opens a case, and only the one that opened it closes it.",
  ],
  past_deadline: ["The deadline has already passed", "Choose a later day."],
  changed: [
    "This has changed since it was shown",
    "There are new records, or a colleague has just written about the same. Reload the page, and check it again.",
  ],
  no_grant: ["There is no such authorisation", "Choose one under Access review."],
  not_own_grant: ["Another bureau granted this authorisation", "Only that bureau can change it."],
  suspended: ["The authorisation is already suspended", "Reload the page."],
  not_suspended: ["The authorisation is not suspended", "Reload the page."],
  revoked: ["The authorisation is already revoked", "That is final. Reload the page."],
  wrong_number: ["That is not the number of this authorisation", "Check it, and type it again."],
  no_key: ["The console lacks its key for this year", "Tell your administrator."],
  expired: ["The review has expired", "It is valid for two minutes. Review it again, and then confirm."],
  unknown_id: [
    "The console no longer knows this review",
    "It was restarted, or somebody else has signed in with this browser.",
  ],
  busy: ["Another package is being made", "Try again in a few minutes."],
  timeout: ["This took too long", "Try again later, or with fewer records."],
  not_permitted: ["The ledger does not allow the console to do this", "Tell your administrator."],
} satisfies Record<string, Explained>;

export type RefusalCode = keyof typeof en;

export const REFUSAL_TEXT = table<Record<RefusalCode, Explained>>(en, {
  no_choice: ["尚未作出选择", "请选择其中一项。"],
  no_deadline: ["尚未填写答复期限", "请选择日期。"],
  no_role: ["您没有此项操作所需的角色", "请向管理员申请。"],
  no_text: ["尚未填写理由", "请填写理由。"],
  long_text: ["文字过长", "请缩减至约 630 个汉字（或 1,900 个字母）以内。"],
  personal_data: [
    "文字中疑似含有个人信息",
    "请删除形似身份证号、电话号码或银行卡号的内容。记录一经写入便无法更改。",
  ],
  invalid_text: ["文字中含有无法写入的字符", "如系粘贴而来，请改为手工输入。"],
  old_rules: ["账本尚不支持答复和案件", "须先由成员单位通过第 4 版规则。请告知管理员。"],
  no_finding: ["没有可由本单位答复的此项问题", "该记录可能已被更正。请刷新页面。"],
  several_types: ["该记录涉及多种问题", "请在“待办”页逐项答复。"],
  not_accused: ["此事项不涉及本单位", "只有所涉单位可以答复。"],
  case_as_whole: ["案件须整体答复", "请在“案件”页答复。"],
  accepted: [
    "本单位已承认此问题",
    "记录 {second} 已承认记录 {first} 的问题。如需改变答复，请在下方勾选撤回承认。",
  ],
  corrected: [
    "该记录已被更正",
    "请阅读记录 {first} 及其更正（最后一次为记录 {second}），然后在下方勾选确认。",
  ],
  too_many_corrections: ["有关记录的更正过多，无法一次写入", "请减少每次处理的记录，或联系管理员。"],
  no_case: ["没有本单位可处理的此案件", "请刷新页面。"],
  too_many_records: ["记录过多", "一个案件最多涉及 64 条记录，一个证据包最多包含 10,000 条。"],
  not_concerned: ["有记录与该单位无关", "请选择作为全部记录当事方的单位。"],
  closed: ["该案件已结案", "请刷新页面查看结论。"],
  not_supervisor: ["本单位无权进行此项操作", "只有监督单位可以立案，且只有立案单位可以结案。"],
  past_deadline: ["答复期限已过", "请选择更晚的日期。"],
  changed: [
    "页面显示之后，情况已有变化",
    "出现了新的记录，或有同事刚刚处理了同一事项。请刷新页面后重新核对。",
  ],
  no_grant: ["没有此项授权", "请在“授权复核”页选择。"],
  not_own_grant: ["此项授权由其他单位授予", "只有该单位可以变更。"],
  suspended: ["该授权已处于暂停状态", "请刷新页面。"],
  not_suspended: ["该授权并未暂停", "请刷新页面。"],
  revoked: ["该授权已被撤销", "撤销不可恢复。请刷新页面。"],
  wrong_number: ["所填编号与此项授权不符", "请核对后重新输入。"],
  no_key: ["工作台缺少本年度的密钥", "请告知管理员。"],
  expired: ["本次核对已过期", "核对内容两分钟内有效。请重新核对后确认。"],
  unknown_id: ["工作台已找不到本次核对的内容", "工作台已重启，或有其他人在本浏览器中登录。"],
  busy: ["正在生成另一个证据包", "请几分钟后重试。"],
  timeout: ["处理超时", "请稍后重试，或减少记录数量。"],
  not_permitted: ["账本不允许工作台进行此项操作", "请告知管理员。"],
});
