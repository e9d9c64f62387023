// Text that differs in the console, whose readers have no shell and did not start the program.

import { COMMON_TEXT } from "./common";
import { INBOX_TEXT } from "./inbox";
import { SEARCH_TEXT } from "./search";
import { PROBLEM_TEXT, SHELL_TEXT } from "./shell";
import { table } from "./table";
import type { Table, Wording } from "./table";

function reworded<T>(
  original: Table<T>,
  en: Partial<NoInfer<T>>,
  zh: Partial<NoInfer<T>>,
): [Table<unknown>, Table<unknown>] {
  return [original, table({ ...original.en, ...en }, { ...original.zh, ...zh })];
}

export const CONSOLE_WORDING: Wording = new Map([
  reworded(COMMON_TEXT, { verified: "Verified" }, { verified: "已核验" }),
  reworded(
    SHELL_TEXT,
    {
      product: "Console",
      legend:
        "Whatever has a green mark was checked in this browser, with code from your bureau’s console. Figures, findings " +
        "and states are computed by the console, from records that it verified. Names, licences’ states, counters, and " +
        "that a list of grants or applications is complete, are one member’s word. All of it is only as reliable as the " +
        "console: in a dispute, have a package verified elsewhere.",
      staleDetail: "The console is set to ask only one node, so the latest records may be missing.",
    },
    {
      product: "工作台",
      legend:
        "带绿色标记的内容已在本浏览器中用本单位工作台提供的代码核验。数字、问题和状态由工作台根据其验证过的记录算出。" +
        "名称、证照状态、计数以及授权和申请列表的完整性，仅来自某个成员的陈述。以上内容的可信程度均取决于工作台本身，" +
        "如有争议，请导出证据包另行核验。",
      staleDetail: "工作台被设为只查询单个节点，可能缺少最新的记录。",
    },
  ),
  reworded(
    PROBLEM_TEXT,
    {
      gone: [
        "The console does not respond",
        "Check your network, and try again. If it keeps failing, tell your administrator.",
      ],
      tampered: [
        "The ledger contradicts itself",
        "A member’s evidence is invalid, or conflicts with a state that the console verified earlier. Tell " +
          "your administrator and the ledger’s supervisor at once.",
      ],
      other: ["The request failed", "Try again. If it keeps failing, tell your administrator."],
    },
    {
      gone: ["工作台没有响应", "请检查网络后重试。如持续失败，请告知管理员。"],
      tampered: [
        "账本出现矛盾",
        "某个成员的证据无效，或与工作台此前验证过的状态冲突。请立即告知管理员和监督单位。",
      ],
      other: ["请求失败", "请重试。如持续失败，请告知管理员。"],
    },
  ),
  reworded(INBOX_TEXT, { noBureau: "Choose a bureau above." }, { noBureau: "请在上方选择单位。" }),
  reworded(
    SEARCH_TEXT,
    {
      why: {
        ...SEARCH_TEXT.en.why,
        limit:
          "The console stops at {limit} matches. These are the earliest accepted, and each is verified. " +
          "Narrow the search, for example by period.",
      },
      earlierImports:
        "Release 0.2.0 and earlier imported names as the log had them. Your administrator can search for most of those spellings.",
      splitPrefix:
        "The console found the names under a prefix. Evidence proves the answer for the names that it lists, but not that the prefix covers no others.",
    },
    {
      why: {
        ...SEARCH_TEXT.zh.why,
        limit:
          "匹配记录达到 {limit} 条时即停止查询。以下为最早入账的记录，均已验证。请缩小范围（如限定时间）。",
      },
      earlierImports: "0.2.0 及更早版本按日志原样导入名称。管理员可以查询其中的大多数写法。",
      splitPrefix: "前缀之下的名称由工作台找出。证据只证明所列名称的查询结果，不证明该前缀之下没有其他名称。",
    },
  ),
]);
