// The fields of the forms about entries, applications and grants.

import { table } from "./table";

export const FORM_TEXT = table(
  {
    choose: "Choose one",
    fullName: "Full name",
    fullNameHint: (start: string) => `As your systems report it. It starts with “${start}”.`,
    codeHint: "A short name for your systems, such as “births”. It can never be changed.",
    sharing: "Sharing",
    shareClasses: {
      UNCONDITIONAL: ["Unconditional", "Any bureau that applies should get it."],
      CONDITIONAL: ["Conditional", "Only on the condition below."],
      NOT_SHARED: ["Not shared", "It is only listed."],
    },
    itemsHint:
      "One on each line, as your systems call it. Add a name for people after “=”, as in “dob=Date of birth”.",
    hasPersonalData: "It has personal data",
    itemChoices: { all: ["All items", ""], some: ["Only these", ""] },
    purposesHint: "One on each line or between commas, spelled as your systems will report it.",
    grantedPurposesHint:
      "One on each line or between commas, spelled as systems will report it. If empty, any purpose is allowed.",
    firstDay: "First day",
    firstDayHint: "If empty, from now.",
    lastDay: "Last day",
    lastDayHint: "If empty, it has no end.",
    effective: "Applies from",
    effectiveHint:
      "If empty, from now. To fix a typing error, give the grant’s first day. To cover earlier days, give another grant.",
    afterScheduledHint: (time: string) =>
      `An amendment is scheduled for ${time}, and no other can apply earlier. If empty, from then.`,
    quota: "Quota of rows",
    quotaHint: "If empty, there is no limit.",
    onward: "The grantee may pass the data on",
    certificate: "Destruction certificate",
    certificateHint: "Any file. It stays on this computer: the ledger gets only its digest.",
    keepSalt: (name: string) =>
      `${name}.salt was downloaded. Keep it with ${name}: checking the digest needs both.`,
  },
  {
    choose: "请选择",
    fullName: "完整名称",
    fullNameHint: (start) => `须与系统上报的一致，以“${start}”开头。`,
    codeHint: "供系统使用的简短名称，如“births”。一经发布不能更改。",
    sharing: "共享类型",
    shareClasses: {
      UNCONDITIONAL: ["无条件共享", "任何单位申请均应提供。"],
      CONDITIONAL: ["有条件共享", "须符合下方的共享条件。"],
      NOT_SHARED: ["不予共享", "仅列入目录。"],
    },
    itemsHint: "每行一项，写系统中使用的名称。可在“=”后附上中文名称，如“dob=出生日期”。",
    hasPersonalData: "含个人信息",
    itemChoices: { all: ["全部数据项", ""], some: ["仅以下数据项", ""] },
    purposesHint: "每行一项或以逗号分隔，写法须与系统上报的一致。",
    grantedPurposesHint: "每行一项或以逗号分隔，写法须与系统上报的一致。留空表示不限用途。",
    firstDay: "起始日",
    firstDayHint: "留空表示即刻起。",
    lastDay: "截止日",
    lastDayHint: "留空表示长期有效。",
    effective: "变更生效日",
    effectiveHint: "留空表示即刻起。如为更正笔误，请填授权的起始日；如需涵盖更早的日期，请另行授权。",
    afterScheduledHint: (time) =>
      `已有一项变更定于 ${time} 生效，其他变更不能早于该时间。留空表示自该时间起。`,
    quota: "行数配额",
    quotaHint: "留空表示不限。",
    onward: "允许被授权方转供数据",
    certificate: "销毁证明",
    certificateHint: "任意文件均可。文件不会上传，账本只记录其摘要。",
    keepSalt: (name) => `已下载 ${name}.salt。请与 ${name} 一并保存，核验摘要时二者缺一不可。`,
  },
);
