// Why a package is not verified. A text may follow the name of the file that it is about.

import { BROWSER_LIMITS, MIB } from "../package/limits";
import type { Problem } from "../package";
import { grouped, table } from "./table";

const [ENTRIES, ANSWER_MIB] = [grouped(BROWSER_LIMITS.entries), BROWSER_LIMITS.answerBytes / MIB];

export const PROBLEM_TEXT = table<Record<Problem, string>>(
  {
    damagedZip: "The zip file is cut off or damaged.",
    manyEntries: "The zip file has over 200,000 entries.",
    bomb: "The zip file would expand to far more than any package. Do not unpack it.",
    duplicate: "The zip file has this name twice.",
    longName: "The name has over 1,024 bytes.",
    outside: "The name leads out of the package’s folder. Do not unpack the zip file.",
    link: "It is a link, a device or a folder, not a regular file.",
    oddName: "Its name has a control character or an empty part.",
    twoNames: "The zip file gives it two different names.",
    noManifest:
      "The zip file has no MANIFEST, so it is not a package. If it contains another zip file, choose that one.",
    twoManifests: "The zip file has more than one MANIFEST. Put each package in a zip file of its own.",
    manySignatures: "The package has over 16 files named MANIFEST.*.",
    badManifest: "It is not a valid list of a package’s files.",
    tooLarge: "It is larger than such a file can be.",
    encrypted: "It is encrypted. Unpack the package with its password, and zip it again without one.",
    compression:
      "Its compression method is not Deflate. Unpack the package, and zip it again with that method.",
    damagedFile: "It is damaged: it does not have the size and checksum that the zip file states.",
    tokenAsText:
      "A transfer changed the line ends in this time stamp, as if it were text. Copy it as binary.",
    manyRecords: "It has over 10,000 records.",
    empty: "The package has neither an answer nor a receipt.",
    unlisted: "It was added: MANIFEST does not list it.",
    renamed: "A transfer seems to have moved or renamed it. Ask for the zip file as it was exported.",
    missing: "It was removed: the package must have it.",
    changed: "It was changed: its digest is not the one in MANIFEST.",
    otherMembers: "Its members differ from those in the trust file.",
    otherRoster: "It does not continue the list of members in the file “roster”.",
    unknownSigners: "Its signers are not in the package’s list of members.",
    otherLeaf: "It is the receipt of another record than its name says.",
    otherRecord: "The answer has another record at this position.",
    withheldMatch: "It withholds a record that the answer shows.",
    otherNote: "An earlier receipt has another checkpoint of the same size.",
    missingMatch: "It was removed: the answer has this record.",
    strayNote: "It is not the checkpoint of any receipt in the package.",
    tokenCount: "It must have exactly one time stamp.",
    strayToken: "The checkpoint that it stamps is missing.",
    otherLedger:
      "The package does not belong to the ledger that you named. Check the ledger ID or the trust file with " +
      "the member bureau that gave it to you. If that is right, this is not evidence from that ledger.",
    noRosterAll:
      "The file “roster-all” is missing. It lists the signers, because the ledger has had over 16 members. " +
      "Ask for the zip file as it was exported.",
    browserEntries: `This page opens at most ${ENTRIES} entries. Have the package checked with “muniment verify”.`,
    browserAnswer: `This page reads answers of at most ${ANSWER_MIB} MiB. Have the package checked with “muniment verify”.`,
  },
  {
    damagedZip: "zip 文件不完整或已损坏。",
    manyEntries: "zip 文件的条目超过 200,000 个。",
    bomb: "zip 文件解压后的大小远超正常的证据包。请勿解压。",
    duplicate: "该名称在 zip 文件中出现了两次。",
    longName: "名称超过 1,024 字节。",
    outside: "该名称指向证据包文件夹之外。请勿解压此 zip 文件。",
    link: "这是链接、设备或文件夹，不是普通文件。",
    oddName: "其名称含有控制字符或空的路径段。",
    twoNames: "该文件在 zip 文件中有两个不同的名称。",
    noManifest: "zip 文件中没有 MANIFEST，因此不是证据包。如果其中另有 zip 文件，请改选该文件。",
    twoManifests: "zip 文件中有多个 MANIFEST。请将每个证据包单独压缩。",
    manySignatures: "证据包中名为 MANIFEST.* 的文件超过 16 个。",
    badManifest: "这不是有效的证据包文件清单。",
    tooLarge: "该文件超过了此类文件的大小上限。",
    encrypted: "该文件已加密。请用密码解压证据包，再不设密码重新压缩。",
    compression: "该文件的压缩方式不是 Deflate。请解压证据包，再以该方式重新压缩。",
    damagedFile: "该文件已损坏：大小或校验值与 zip 文件所载不符。",
    tokenAsText: "该时间戳在传输时被当作文本，换行符已被改变。请以二进制方式重新复制。",
    manyRecords: "其中的记录超过 10,000 条。",
    empty: "证据包中既没有查询结果，也没有存证凭证。",
    unlisted: "该文件是后来加入的：MANIFEST 中没有列出。",
    renamed: "该文件似在传输中被移动或改名。请索取导出时的原始 zip 文件。",
    missing: "该文件已被移除：证据包中应有此文件。",
    changed: "该文件已被改动：摘要与 MANIFEST 所载不符。",
    otherMembers: "其中的成员与信任文件不一致。",
    otherRoster: "其内容不是文件“roster”中成员名册的延续。",
    unknownSigners: "其签名成员不在证据包的成员名册中。",
    otherLeaf: "该凭证对应的记录与文件名不符。",
    otherRecord: "查询结果在该位置上是另一条记录。",
    withheldMatch: "查询结果载有该记录的正文，此凭证却未提供。",
    otherNote: "在先的存证凭证载有另一个相同大小的检查点。",
    missingMatch: "该文件已被移除：查询结果中有这条记录。",
    strayNote: "这不是证据包中任何存证凭证的检查点。",
    tokenCount: "该检查点应当有且只有一个时间戳。",
    strayToken: "缺少该时间戳所对应的检查点。",
    otherLedger:
      "证据包不属于您所指定的账本。请与提供账本标识或信任文件的成员单位核对。如核对无误，则此证据并非出自该账本。",
    noRosterAll:
      "缺少文件“roster-all”。该账本的成员曾超过 16 个，签名成员载于该文件。请索取导出时的原始 zip 文件。",
    browserEntries: `本页面最多打开 ${ENTRIES} 个条目。请使用“muniment verify”核验此证据包。`,
    browserAnswer: `本页面最多读取 ${ANSWER_MIB} MiB 的查询结果。请使用“muniment verify”核验此证据包。`,
  },
);
