// Text that the reports share.

import { counted, grouped, table } from "./table";

type Named = readonly [name: string, meaning: string];

type Composition = Readonly<Record<"exchanges" | "served" | "not_served" | "between_others", number>>;

export const REPORT_TEXT = table(
  {
    title: (month: string) => `Report for ${month}`,
    otherPeriod: "Choose another period",
    show: "Show",
    exchanges: "Exchanges of data",
    exchangeMeans:
      "An exchange counts once, whether one side reported it or both. Refused and failed requests are left out.",
    findings: "Findings and misuse",
    dataSets: "Most used data sets",
    agreement: "Do both sides’ reports agree?",
    composition: ({ exchanges, served, not_served, between_others }: Composition) =>
      `${counted(exchanges, "exchange")} in all: ${grouped(served)} served, ${grouped(not_served)} refused or failed` +
      (between_others > 0 ? `, and ${grouped(between_others)} between others.` : "."),
    details: "Details",
    served: "Served",
    notServed: "Refused or failed",
    downloadTraffic: "Download who shared what as CSV",
    basis: (records: number) => `It is based on ${counted(records, "record")}.`,
    complete: "The members signed that none is missing.",
    incomplete: "Only one node was asked, so records may be missing.",
    expired: "Earlier reports are deleted",
    expiredBefore: (time: string) =>
      `Reports that the ledger accepted before ${time} are not counted, so a small number does not mean that little happened then.`,
    dependent: (count: number) => `Pairs of which one bureau submitted both sides: ${grouped(count)}.`,
    withheld: (count: number) =>
      `Other bureaus’ records that you may not read, or pruned ones, are left out: ${grouped(count)}.`,
    cannotTell: (count: number) =>
      `For ${counted(count, "exchange")}, the other side’s report may be among them, so it does not count as missing.`,
    age: (age: string) => `This result is ${age} old`,
    behind: (count: number) => `Newer records that it does not cover: ${grouped(count)}.`,
    recorded: (count: number) =>
      `Your bureau’s replies, cases or corrections that are recorded but not yet shown: ${grouped(count)}. Do not send them again.`,
    recordsRead: "Records read",
    reload: "Reload the page for a newer result.",
    onlyCounted:
      "With this much traffic, they are only counted, unless they were corrected. Use the search to find one.",
    statuses: {
      mismatched: ["Mismatched", "Both sides reported, and they differ."],
      one_sided: ["One-sided", "Only one side has reported after 24 hours."],
      ambiguous: [
        "Ambiguous",
        "One side reported several times under one ID, and the reports cannot be paired.",
      ],
      third_party: [
        "Third party",
        "A bureau reported in a name that another bureau owns. Such a report counts for nothing.",
      ],
      cannot_tell: [
        "Cannot tell",
        "You see one side’s report. The other may be among the records that are withheld from you.",
      ],
      pending: ["Pending", "Only one side has reported, and 24 hours have not passed."],
      matched: ["Matched", "Both sides reported, and they agree."],
    } satisfies Record<string, Named>,
  },
  {
    title: (month) => `${month}数据共享月报`,
    otherPeriod: "选择其他时间范围",
    show: "显示",
    exchanges: "数据交换次数",
    exchangeMeans: "每次交换只计一次，无论由一方还是双方报告。被拒绝和失败的请求不计入。",
    findings: "问题与违规",
    dataSets: "使用最多的数据集",
    agreement: "双方报告是否一致",
    composition: ({ exchanges, served, not_served, between_others }) =>
      `共 ${grouped(exchanges)} 次交换：已提供 ${grouped(served)} 次，被拒绝或失败 ${grouped(not_served)} 次` +
      (between_others > 0 ? `，其他机构之间 ${grouped(between_others)} 次。` : "。"),
    details: "明细",
    served: "已提供",
    notServed: "被拒绝或失败",
    downloadTraffic: "导出共享明细 CSV",
    basis: (records) => `共依据 ${grouped(records)} 条记录。`,
    complete: "成员已签名确认没有遗漏。",
    incomplete: "仅查询了单个节点，可能有遗漏。",
    expired: "较早的上报记录已删除",
    expiredBefore: (time) => `账本在 ${time} 之前接收的上报记录未计入，数字偏小不代表当时发生得少。`,
    dependent: (count) => `${grouped(count)} 对报告的双方由同一单位提交。`,
    withheld: (count) => `${grouped(count)} 条记录因无权查看或已到期清理，未作检查。`,
    cannotTell: (count) => `有 ${grouped(count)} 次交换的对方报告可能就在其中，因此不计为漏报。`,
    age: (age) => `以下是 ${age}前的结果`,
    behind: (count) => `尚有 ${grouped(count)} 条较新的记录未计入。`,
    recorded: (count) =>
      `本单位有 ${grouped(count)} 条答复、案件或更正已记入账本，但尚未显示，请勿重复提交。`,
    recordsRead: "已读取记录",
    reload: "刷新页面可查看较新的结果。",
    onlyCounted:
      "由于交换量较大，除经过更正的以外，此类交换只计数，不逐条列出。如需查看某次交换，请使用查询。",
    statuses: {
      mismatched: ["不一致", "双方均已报告，但内容不同。"],
      one_sided: ["单方报告", "超过 24 小时仍只有一方报告。"],
      ambiguous: ["多次报告", "一方以同一编号报告了多次，无法配对。"],
      third_party: ["第三方报告", "某单位以归属于其他单位的名义提交了报告。此类报告不参与对账。"],
      cannot_tell: ["无法判断", "您只能看到一方的报告，另一方的报告可能在您无权查看的记录中。"],
      pending: ["待对账", "只有一方报告，尚未超过 24 小时。"],
      matched: ["一致", "双方均已报告，且内容一致。"],
    },
  },
);
