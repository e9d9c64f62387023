// The explorer's frame, and its errors.

import { table } from "./table";

export const SHELL_TEXT = table(
  {
    product: "Explorer",
    navigation: "Main",
    pages: {
      home: "Home",
      inbox: "Inbox",
      waiting: "Waiting",
      openFindings: "Open findings",
      findings: "Findings",
      cases: "Cases",
      catalogue: "Catalogue",
      grants: "Grants",
      given: "Given",
      held: "Held",
      applications: "Applications",
      review: "Access review",
      licences: "Licences",
      person: "A person’s request",
      report: "Report",
      month: "One month",
      effectiveness: "Two periods compared",
      ledger: "Ledger",
      records: "Members and records",
      search: "Search",
      proposals: "Proposals",
    },
    print: "Print",
    whatIsVerified: "What is verified, and by whom",
    legend:
      "This browser has verified whatever has a green mark. Figures, findings and states are computed by the program on this computer, from records that it verified. Names, licences’ states, counters, and that a list of grants or applications is complete, are one member’s word.",
    actsFor: "Only for",
    otherZone: "Days are counted in another time zone than this browser’s. Tell your administrator.",
    goTo: "Record number",
    go: "Go",
    context: "Reading as",
    trustFile: "Download the trust file",
    offlineVerifier: "Download the offline verifier",
    stale: "Reading one node’s own copy",
    staleDetail: "The explorer was started with --stale, so the latest records may be missing.",
    floor: (time: string) =>
      `Reports that the ledger accepted before ${time} have expired and are deleted. No list or figure includes them.`,
    deletedRecords: (leaves: string) => `These records have expired and are deleted: ${leaves}.`,
    noTitles: "Some titles could not be loaded, so their codes are shown.",
    noPage: "No such page",
    noPageDetail: "The address is incomplete or mistyped. Start again from Home.",
    retry: "Try again",
  },
  {
    product: "账本浏览器",
    navigation: "主导航",
    pages: {
      home: "首页",
      inbox: "待办",
      waiting: "待办事项",
      openFindings: "待处理问题",
      findings: "问题",
      cases: "案件",
      catalogue: "目录",
      grants: "授权",
      given: "已授予",
      held: "已获得",
      applications: "申请",
      review: "授权复核",
      licences: "证照",
      person: "个人查询",
      report: "月报",
      month: "按月",
      effectiveness: "两期对比",
      ledger: "账本",
      records: "成员与记录",
      search: "查询",
      proposals: "提案",
    },
    print: "打印",
    whatIsVerified: "哪些内容经过核验",
    legend:
      "带绿色标记的内容已由本浏览器验证。数字、问题和状态由本机程序根据其验证过的记录算出。名称、证照状态、计数以及授权和申请列表的完整性，仅来自某个成员的陈述。",
    actsFor: "仅代表",
    otherZone: "计算日期所用的时区与本浏览器不同。请告知管理员。",
    goTo: "记录编号",
    go: "转到",
    context: "当前身份",
    trustFile: "下载信任文件",
    offlineVerifier: "下载离线验证器",
    stale: "正在读取单个节点的副本",
    staleDetail: "浏览器以 --stale 方式启动，可能缺少最新的记录。",
    floor: (time) => `账本在 ${time} 之前接收的上报记录已过保存期限，予以删除。列表和数字均不含这些记录。`,
    deletedRecords: (leaves) => `以下记录已过保存期限，已删除：${leaves}。`,
    noTitles: "部分名称未能加载，以编码代替。",
    noPage: "页面不存在",
    noPageDetail: "地址不完整或有误。请从首页重新开始。",
    retry: "重试",
  },
);

/** For each class of a failed call: a headline, and what to do. */
export const PROBLEM_TEXT = table(
  {
    token: [
      "This address has no valid access token",
      "Open the whole address that “muniment explore” printed. It changes each time the program starts.",
    ],
    gone: [
      "The local program does not respond",
      "Start “muniment explore” again, and open the address that it prints.",
    ],
    unavailable: [
      "The ledger cannot answer now",
      "Too few members are reachable. Try again later, or tell the ledger’s operator.",
    ],
    not_permitted: [
      "Your bureau may not ask this",
      "Any bureau may search by flag, kind, submitter and time of acceptance. For other conditions, name " +
        "only your own bureau as provider, consumer or submitter, or only authorisations that it is a party " +
        "to. Auditors and supervisors may ask anything.",
    ],
    not_found: ["Not in the ledger", "Check the number."],
    deleted: [
      "Deleted, because it has expired",
      "A majority of the bureaus decided to delete reports of this age. Receipts that were saved earlier stay valid.",
    ],
    empty: ["The ledger has no records yet", "There is nothing to search until a bureau submits one."],
    malformed: ["The request is not valid", "Correct it and try again."],
    tampered: [
      "The ledger contradicts itself",
      "A member’s evidence is invalid, or conflicts with a state that this computer verified earlier: a fork " +
        "or a rollback. Keep this computer’s files, and tell the ledger’s operator and supervisor at once.",
    ],
    session: ["Your session has ended", "Sign in again. Then come back to this tab, and try again."],
    unlisted: [
      "You are not on this console’s list of staff",
      "To be admitted, give this identifier to your bureau’s administrator.",
    ],
    settings: [
      "The console admits nobody at present",
      "Its list of staff is invalid. Tell your administrator.",
    ],
    filling: [
      "The results are being prepared",
      "The whole ledger is read once. This page continues by itself, and the search already works.",
    ],
    rate: ["There were too many requests", "Wait a minute, and try again."],
    request: [
      "The console refused the request",
      "It was too large, or this is not the console’s proper address. Tell your administrator.",
    ],
    refused: ["The console refused this", "If you do not know why, ask your administrator."],
    other: ["The request failed", "Try again. If it keeps failing, tell the ledger’s operator."],
  },
  {
    token: [
      "此地址没有有效的访问令牌",
      "请打开“muniment explore”输出的完整地址。该地址在每次启动时都会改变。",
    ],
    gone: ["本机程序没有响应", "请重新运行“muniment explore”，并打开其输出的地址。"],
    unavailable: ["账本暂时无法响应", "可连接的成员不足。请稍后重试，或告知账本运维单位。"],
    not_permitted: [
      "本单位无权进行此查询",
      "任何单位均可按异常标记、类型、提交单位和入账时间查询。使用其他条件时，须仅以本单位作为提供方、使用方或" +
        "提交单位，或仅查询本单位作为当事方的授权。审计单位和监督单位不受此限。",
    ],
    not_found: ["账本中没有此内容", "请核对编号。"],
    deleted: ["已过保存期限，已删除", "经多数单位同意，这一时期的上报记录已删除。此前保存的回执仍然有效。"],
    empty: ["账本尚无记录", "待有单位提交记录后即可查询。"],
    malformed: ["请求无效", "请修改后重试。"],
    tampered: [
      "账本出现矛盾",
      "某个成员的证据无效，或与本机此前验证过的状态冲突，即出现分叉或回滚。请保留本机文件，并立即告知账本" +
        "运维单位和监督单位。",
    ],
    session: ["登录已过期", "请重新登录，然后回到本标签页重试。"],
    unlisted: ["您不在本工作台的人员名单中", "如需使用，请将以下用户标识交给本单位管理员。"],
    settings: ["工作台目前无法使用", "其人员名单有误。请告知管理员。"],
    filling: ["正在准备结果", "需要先完整读取一次账本。完成后本页会自动显示，查询功能现在即可使用。"],
    rate: ["请求过于频繁", "请稍等一分钟后重试。"],
    request: ["工作台拒绝了该请求", "请求过大，或当前地址不是工作台的正式地址。请告知管理员。"],
    refused: ["工作台拒绝了此项操作", "如不清楚原因，请联系管理员。"],
    other: ["请求失败", "请重试。如持续失败，请告知账本运维单位。"],
  },
);
