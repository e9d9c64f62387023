// Headings and notes of CSV files.

import { grouped, table } from "./table";

export const CSV_TEXT = table(
  {
    download: "Download as CSV",
    titleOf: (name: string) => `${name}: title`,
    zone: "Time zone",
    occurredUntil: "Stated time, until",
    meanings: "Meaning of the flags",
    withheld: "Content withheld",
    correctionFrom: (field: string, was: string, value: string, record: number) =>
      `${field}: ${value} instead of ${was} (record ${record})`,
    incomplete: "NOT COMPLETE. ",
    cut: (status: string, count: number) =>
      `Only the latest ${grouped(count)} exchanges with the status “${status}” are listed. Choose a shorter period.`,
  },
  {
    download: "导出 CSV",
    titleOf: (name) => `${name}名称`,
    zone: "时区",
    occurredUntil: "所报时间止",
    meanings: "异常说明",
    withheld: "未提供正文",
    correctionFrom: (field, was, value, record) => `${field}由 ${was} 更正为 ${value}（记录 ${record}）`,
    incomplete: "本文件不完整。",
    cut: (status, count) => `状态为“${status}”的交换仅列出最近 ${grouped(count)} 次。请缩短时间范围。`,
  },
);
