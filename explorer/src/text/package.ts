// The offline verifier's text for evidence packages.

import { counted, grouped, table } from "./table";

export const PACKAGE_TEXT = table(
  {
    idSlot: [
      "Ledger ID",
      "Ask one of the ledger’s member bureaus, where “muniment trust show” prints it. Do not take it from the " +
        "package or from whoever presents it: a forged package matches its own ID.",
    ],
    digits: (count: number) =>
      count === 0 ? "Type or paste its 64 characters: 0–9 and a–f." : `${count} of 64 characters.`,
    notDigit: "“{character}” cannot be in a ledger ID, which has only 0–9 and a–f.",
    orTrustFile: "Or use the trust file, trust.json, from the same source:",
    phases: {
      archive: "Opening the package…",
      answer: "Verifying the answer…",
      receipts: "Verifying the receipts…",
      stamps: "Comparing the stamped notes…",
    },
    failedEntry: "File in the package: {name}",
    failedZip: "The package is {name}.",
    badRoster: "The list of the ledger’s members is not valid, or its changes are not proven.",
    laterRoster: "The list of the ledger’s members is of a later format, or longer than this page can read.",
    valid: "The package is verified",
    meaning: "The ledger named below contains these records, unchanged, under its members’ signatures.",
    stampsNotChecked: "The time stamps were not checked.",
    matches: (count: number) => `${counted(count, "matching record")}, with the corrections in this package.`,
    reselected: (gained: number, lost: number) =>
      `Included: ${grouped(gained)} only after correction. Left out: ${grouped(lost)} only before correction.`,
    firstFlags: "Flags are those of the first values. Corrected values are not judged again here.",
    signed: (count: number) =>
      `A quorum signed the matches by first values, without corrections: ${counted(count, "record")}.`,
    noQuestion: "The package has no question. Nothing proves that its selection of records is complete.",
    counts: {
      all: "Records",
      related: "Of these, added to matches",
      withheld: "Of these, content withheld",
      corrected: "Of these, corrected",
    },
    mark:
      "The files match the manifest, and the members’ keys follow from the ledger ID. The receipts, and the " +
      "answer if there is one, passed these steps under those keys.",
    names: {
      heading: "Names and their codes",
      caveat:
        "Records use the codes. A name may have been withdrawn or replaced, so the code decides who or what is meant.",
      receipts: (count: number) => `Not counted as records: ${counted(count, "receipt")} about names.`,
      name: "Name",
      code: "Code",
      source: "Source",
      sources: {
        bureau: "Bureau, named by a majority (records {records})",
        party: "Party of {bureau}, named by a majority (records {records})",
        dataSet: "Data set, named by {bureau} alone (record {records})",
      },
    },
    noNames: "The package proves no official names, so bureaus are shown by their codes.",
    notChecked: "What was not checked",
    limits: {
      stamps: (tokens: number, stamped: number, all: number) => [
        "Time stamps.",
        `The package has ${counted(tokens, "token")}, said to cover ${grouped(stamped)} of ${counted(all, "record")}. ` +
          "This page does not read tokens, so they could be forged. “muniment verify --tsa-ca” checks them. " +
          "All times here are the word of the bureaus.",
      ],
      noStamps: ["Time stamps.", "The package has none. All times here are the word of the bureaus."],
      truth: [
        "Whether the records are true.",
        "Each is only the statement of the bureau that submitted it. A proposal, correction or disclosure may have had no effect.",
      ],
      later: [
        "What the package leaves out.",
        "The ledger may have other corrections, revocations, replies and cases, and later changes of members.",
      ],
      source: [
        "Where the ledger ID came from.",
        "This result is valid only if it is the real one, which “muniment trust show” prints at a member bureau.",
      ],
      signatures: ["Signatures of the package.", "Not verified: {names}."],
      others: ["Other files.", "Not read and not verified: {names}."],
    },
    manifestDigest: "Digest of MANIFEST",
    idSource: "Source of the ledger ID",
    idEntered: "Entered by the person who made this check",
    idFromTrustFile: "A trust file, chosen by the person who made this check",
    restored: (count: number) =>
      `Copying changed the line ends of ${counted(count, "file")}, or added a byte order mark. This was undone, ` +
      "and the contents are unchanged.",
    printMore: (count: number, usual: number) => `Print ${grouped(count)} records instead of ${usual}`,
    spans: "“Span”: the record states a span of time, of which the table shows the start.",
    statement: "Submitter and statement",
    remark: {
      gained: "matches after correction",
      lost: "matched only before correction",
      related: "added, not a match",
      withheld: "content withheld",
      imprecise: "span",
    },
    thirdParty: (owners: string) => `Third party: it reports for ${owners}`,
    byLists: " (by the party lists in this package; the owner may have been another at the time)",
    beforeCorrections: " (as stated before its corrections)",
    coveredAfterwards: (renewal: bigint) =>
      `Covered afterwards: by record ${renewal}, which was recorded later, the licence was valid at this time.`,
    decisions: (records: string) => `Decisions about the licence: see records ${records}.`,
    noDecisions: "This package has no decision about the licence, and so does not show whether it was valid.",
    uncovered: (correction: bigint) => `It does not cover correction ${correction}.`,
    earlier: (count: number) => `Earlier replies and cases, not shown here: ${grouped(count)}.`,
    noReply: "No reply in this package names this record. See also any other report of its exchange.",
  },
  {
    idSlot: [
      "账本标识",
      "请向账本的任一成员单位索取，该单位可用“muniment trust show”查看。不要从证据包中抄录，也不要向举证方索取：" +
        "伪造的证据包与其自带的标识总是一致的。",
    ],
    digits: (count) =>
      count === 0 ? "请输入或粘贴 64 位字符（0–9、a–f）。" : `已输入 ${count} 位，应为 64 位。`,
    notDigit: "账本标识只含 0–9 和 a–f，不能含有“{character}”。",
    orTrustFile: "也可改用从同一渠道取得的信任文件 trust.json：",
    phases: {
      archive: "正在打开证据包…",
      answer: "正在验证查询结果…",
      receipts: "正在验证存证凭证…",
      stamps: "正在比对加盖时间戳的检查点…",
    },
    failedEntry: "证据包内的文件：{name}",
    failedZip: "所验证据包为 {name}。",
    badRoster: "账本的成员名册无效，或其中的成员变更未获证明。",
    laterRoster: "账本的成员名册采用了更新的格式，或成员数量超出了本页面的读取范围。",
    valid: "证据包验证通过",
    meaning: "下列账本包含这些记录，记录未经改动，并已由账本成员签名确认。",
    stampsNotChecked: "时间戳未经核验。",
    matches: (count) => `按本证据包中的更正计，符合条件的记录共 ${grouped(count)} 条。`,
    reselected: (gained, lost) =>
      `其中 ${grouped(gained)} 条更正后才符合；另有 ${grouped(lost)} 条仅在更正前符合，不计在内。`,
    firstFlags: "标记以入账时为准，未按更正后的内容重新判定。",
    signed: (count) => `法定数量的成员签名确认的是按更正前内容的查询结果，共 ${grouped(count)} 条。`,
    noQuestion: "证据包不含查询条件，无法证明所选记录没有遗漏。",
    counts: {
      all: "记录总数",
      related: "其中查询结果之外的附加记录",
      withheld: "其中未提供正文",
      corrected: "其中已被更正",
    },
    mark: "各文件与文件清单一致，成员的公钥可由账本标识确认。存证凭证和查询结果（如有）均凭这些公钥通过了以下步骤。",
    names: {
      heading: "名称与代码对照",
      caveat: "记录中使用的是代码。名称可能已被撤回或替换，所指对象以代码为准。",
      receipts: (count) => `另有 ${grouped(count)} 份关于名称的存证凭证，不计入记录。`,
      name: "名称",
      code: "代码",
      source: "依据",
      sources: {
        bureau: "单位，名称由过半数成员提交（记录 {records}）",
        party: "{bureau}名下的机构，名称由过半数成员提交（记录 {records}）",
        dataSet: "数据集，名称由{bureau}自行发布（记录 {records}）",
      },
    },
    noNames: "证据包未证明各单位的正式名称，故以代码表示。",
    notChecked: "未核验的事项",
    limits: {
      stamps: (tokens, stamped, all) => [
        "时间戳。",
        `证据包附有 ${grouped(tokens)} 个时间戳，据称涵盖 ${grouped(all)} 条记录中的 ${grouped(stamped)} 条。` +
          "本页面不解析时间戳，不能排除其系伪造，请用“muniment verify --tsa-ca”核验。本证明所列时间均出自各单位自身。",
      ],
      noStamps: ["时间戳。", "证据包不含时间戳。本证明所列时间均出自各单位自身。"],
      truth: ["记录内容是否属实。", "每条记录只是其提交单位的陈述。提案、更正或披露记录未必已经生效。"],
      later: ["证据包之外的内容。", "账本中可能还有其他更正、撤销、答复或案件记录，成员此后也可能已有变更。"],
      source: [
        "账本标识的来源。",
        "仅当账本标识真实时，本结果才有效。成员单位可用“muniment trust show”查看真实值。",
      ],
      signatures: ["证据包的签名。", "未经验证：{names}。"],
      others: ["其他文件。", "未读取，也未经验证：{names}。"],
    },
    manifestDigest: "MANIFEST 的摘要",
    idSource: "账本标识的来源",
    idEntered: "由核验人输入",
    idFromTrustFile: "核验人选择的信任文件",
    restored: (count) =>
      `有 ${grouped(count)} 个文件在复制时被改变了换行符或加上了字节顺序标记。验证时已予还原，文件内容未变。`,
    printMore: (count, usual) => `打印 ${grouped(count)} 条记录（默认 ${usual} 条）`,
    spans: "“时段”：记录所报的是一个时段，表中为其起点。",
    statement: "提交单位及其陈述",
    remark: {
      gained: "更正后符合条件",
      lost: "仅更正前符合条件",
      related: "附加，非查询结果",
      withheld: "未提供正文",
      imprecise: "时段",
    },
    thirdParty: (owners) => `第三方，所报一方属于${owners}`,
    byLists: "（依据证据包中的名单；当时的归属可能不同）",
    beforeCorrections: "（按更正前的内容）",
    coveredAfterwards: (renewal) =>
      `事后覆盖：第 ${renewal} 号记录晚于此次使用入账，据其所载，证照在使用时有效。`,
    decisions: (records) => `关于证照的决定：见记录 ${records}。`,
    noDecisions: "证据包中没有关于此证照的决定，无法据以判断其是否有效。",
    uncovered: (correction) => `不涉及更正 ${correction}。`,
    earlier: (count) => `另有 ${grouped(count)} 条更早的答复或案件记录，此处未列出。`,
    noReply: "本证据包中没有答复指明此记录。另见同一次交换的其他报告（如有）。",
  },
);
