// The console's frame: who is signed in, and packages.

import { grouped, table } from "./table";

export const CONSOLE_TEXT = table(
  {
    signedInAs: "Signed in as",
    roles: "Roles",
    roleNames: {
      reader: "reader",
      responder: "responder",
      grantor: "grantor",
      supervisor: "supervisor",
      exporter: "exporter",
      applicant: "applicant",
      approver: "approver",
      enquirer: "enquirer",
    },
    demo: "Demonstration: there is no login, and you have every role",
    signOut: "Sign out",
    signOutFailed: "You are still signed in, because the login service did not respond. Try again.",
    signedOut: "You are signed out of the console",
    stillKnown: "Your bureau’s login may still remember you",
    stillKnownDetail:
      "Until you also sign out there, or close all windows of this browser, anyone at this computer can sign in as you without a password.",
    signIn: "Sign in again",
    signInElsewhere: "Sign in again in a new tab",
    signedIn: "You are signed in again",
    signedInDetail: "Close this tab, and go on in the earlier one. What you typed is still there.",
    forAdministrator: "Details for the administrator",
  },
  {
    signedInAs: "登录身份",
    roles: "角色",
    roleNames: {
      reader: "查阅员",
      responder: "答复员",
      grantor: "授权员",
      supervisor: "监督员",
      exporter: "导出员",
      applicant: "申请员",
      approver: "审批员",
      enquirer: "个人查询员",
    },
    demo: "演示模式：无需登录，您拥有全部角色",
    signOut: "退出登录",
    signOutFailed: "登录服务没有响应，您仍处于登录状态。请重试。",
    signedOut: "您已退出工作台",
    stillKnown: "本单位的登录系统可能仍保留您的登录状态",
    stillKnownDetail:
      "请同时退出该系统，或关闭本浏览器的所有窗口。否则，使用这台电脑的人无需密码即可以您的身份登录。",
    signIn: "重新登录",
    signInElsewhere: "在新标签页中重新登录",
    signedIn: "您已重新登录",
    signedInDetail: "请关闭本标签页，回到原来的标签页继续。您填写的内容仍在。",
    forAdministrator: "供管理员参考的详情",
  },
);

export const EXPORT_TEXT = table(
  {
    title: "Evidence package",
    lead: "One zip file that a court or an auditor can check without the ledger. Its recipient can read all of it.",
    withoutQuestion: "It will have these records, but no proof that they are all matches of the search.",
    stampsBy: "Use the time stamps of",
    ownBureau: "Your own bureau",
    download: "Download a package",
    running: "Making the package. This may take some minutes…",
    saved: "The package is downloaded",
    check: "This page has not checked it. Its recipient does so with a verifier from another source.",
    notStamped: (count: number) =>
      `Records without a time stamp: ${grouped(count)}. Download it again after the next stamp, or choose a bureau that stamps the ledger.`,
    lacks: "The package may lack something. Show these warnings to your administrator:",
    notSaved: "No package was downloaded. Nothing was recorded.",
  },
  {
    title: "证据包",
    lead: "一个 zip 文件，法院或审计单位无需连接账本即可核验。接收方可以查看其中的全部内容。",
    withoutQuestion: "证据包将包含这些记录，但不证明它们是本次查询的全部结果。",
    stampsBy: "时间戳来源单位",
    ownBureau: "本单位",
    download: "下载证据包",
    running: "正在生成证据包，可能需要几分钟…",
    saved: "证据包已下载",
    check: "本页面未核验该证据包。接收方应使用从其他渠道取得的验证器核验。",
    notStamped: (count) =>
      `${grouped(count)} 条记录尚无时间戳。请在下次加盖时间戳后重新下载，或选择为账本加盖时间戳的单位。`,
    lacks: "证据包的内容可能不全。请将以下警告告知管理员：",
    notSaved: "未下载证据包，也未写入任何记录。",
  },
);
