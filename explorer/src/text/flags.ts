// Why each flag is raised.

import type { FlagCode } from "../verifier";
import { table } from "./table";

export const FLAG_TEXT = table<Record<FlagCode, string>>(
  {
    // Generated from xtask/flags.txt.
    A01: "No authorisation is cited",
    A02: "The cited authorisation was not on record",
    A03: "The authorisation was not in force at the time",
    A04: "The authorisation was recorded over 5 minutes after the action",
    A05: "The authorisation does not cover the data set",
    A06: "The authorisation does not cover a data item",
    A07: "The authorisation does not cover the recipient",
    A08: "The authorisation does not cover the purpose",
    A09: "The authorisation’s quota of rows is exceeded",
    A10: "The data set was withdrawn or not shared",
    A11: "Data was passed on without consent",
    C01: "The certificate was not bound, not valid or revoked",
    C02: "One certificate was used on many terminals",
    T01: "Reported over 24 hours late",
    T02: "Dated over 5 minutes in the future",
    T03: "Dated over 5 minutes before the previous record of its stream",
    S01: "A sequence number was skipped: reports may be missing",
    S02: "A sequence number was reused with other content",
    S03: "One side reported the exchange again, with other content",
    I01: "A request ID was reused with other content",
    L01: "The licence was suspended, revoked or outside its validity",
    L02: "The licence was used without the holder’s required consent",
    V01: "A confidential record names a supervisor that lacks the role",
    S04: "One side reported the exchange again, with the same content",
    X01: "A rule failed, so the record has no effect",
    // End of the generated lines.
  },
  {
    // Generated from xtask/flags.txt.
    A01: "未引用任何授权",
    A02: "引用的授权当时未入账",
    A03: "行为发生时授权不在有效状态",
    A04: "授权在行为发生 5 分钟之后才入账",
    A05: "数据集超出授权范围",
    A06: "数据项超出授权范围",
    A07: "接收方超出授权范围",
    A08: "用途超出授权范围",
    A09: "超出授权的行数配额",
    A10: "数据集已撤销或不予共享",
    A11: "未经同意转供数据",
    C01: "证书未绑定、不在有效期内或已吊销",
    C02: "同一证书在多个终端上使用",
    T01: "迟报超过 24 小时",
    T02: "所报时间超前 5 分钟以上",
    T03: "所报时间比同一记录流的上一条早 5 分钟以上",
    S01: "序号不连续，可能存在漏报",
    S02: "序号被重复使用且内容不同",
    S03: "一方重复报告同一次交换且内容不同",
    I01: "请求编号被重复使用且内容不同",
    L01: "证照已暂停、已吊销或不在有效期内",
    L02: "使用证照时缺少持有人的同意",
    V01: "保密记录指定的监督单位不具备监督角色",
    S04: "一方重复报告同一次交换且内容相同",
    X01: "规则执行出错，该记录不产生效力",
    // End of the generated lines.
  },
);
