// Text that differs in the console, whose readers have no shell and did not start the program.

import { COMMON_TEXT } from "./common";
import { INBOX_TEXT } from "./inbox";
import { REPORT_TEXT } from "./report";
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
  reworded(
    COMMON_TEXT,
    { verified: "Checked with code from your bureau’s console" },
    { verified: "已用本单位工作台提供的代码核验" },
  ),
  reworded(
    SHELL_TEXT,
    {
      product: "Console",
      context: "Bureau",
      computed: "Computed by the console",
      computedLegend:
        "marks what your bureau’s console worked out from the ledger’s records. The rest was checked with code " +
        "from your bureau’s console, so it is only as reliable as the console. In a dispute, have a package " +
        "verified elsewhere.",
      staleDetail: "The console is set to ask only one node, so the latest records may be missing.",
    },
    {
      product: "工作台",
      context: "单位",
      computed: "工作台计算",
      computedLegend:
        "表示该内容由本单位工作台根据账本记录算出。其余内容已用本单位工作台提供的代码核验，其可信程度取决于" +
        "工作台本身。如有争议，请导出证据包另行核验。",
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
  reworded(
    INBOX_TEXT,
    { noBureau: "Choose a bureau above.", notOwn: (bureau) => `Only ${bureau} can reply.` },
    { noBureau: "请在上方选择单位。", notOwn: (bureau) => `只有${bureau}可以答复。` },
  ),
  reworded(
    REPORT_TEXT,
    { local: "The console computed this from records that it verified. This browser has not checked it." },
    { local: "以上结果由工作台根据其验证过的记录计算得出，未经本浏览器核验。" },
  ),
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
