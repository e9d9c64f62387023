import{$a as H,$b as ke,Aa as O,Ad as Ve,Ba as pe,Bd as je,Ca as q,Ea as k,Ga as R,Hb as T,Ia as v,Ja as ce,Jb as Se,Jc as Ce,K as re,La as L,Ma as fe,Pc as Xe,Qc as ze,Ra as ue,S as oe,Sc as Ne,Ta as _,Ua as ge,Uc as Je,Vc as Me,Wa as he,Wc as Re,Xc as _e,Ya as be,Yc as He,a as h,aa as ne,ac as Te,b as V,cd as Ie,d as j,da as ie,e as U,ec as Ee,ee as Ue,fb as ye,fc as y,g as G,gb as ve,ha as ae,hb as I,hc as Oe,ia as E,j as Q,la as M,ma as se,n as w,o as e,ob as xe,p as Y,pb as we,pd as Ae,q as Z,qc as x,qd as qe,r as $,rc as Le,rd as We,s,sc as Pe,t as K,u as ee,ua as me,v as J,va as de,vd as W,w as c,wd as Be,x as te,xd as De,ya as le,yd as Fe,za as S}from"./chunk-BGEVZ45Q.js";function P(t,o,r){return[t,Q({...t.en,...o},{...t.zh,...r})]}var Ge=new Map([P(w,{verified:"Verified"},{verified:"已核验"}),P(c,{product:"Console",legend:"Whatever has a green mark was checked in this browser, with code from your bureau’s console. Figures, findings and states are computed by the console, from records that it verified. Names, licences’ states, counters, and that a list of grants or applications is complete, are one member’s word. All of it is only as reliable as the console: in a dispute, have a package verified elsewhere.",staleDetail:"The console is set to ask only one node, so the latest records may be missing."},{product:"工作台",legend:"带绿色标记的内容已在本浏览器中用本单位工作台提供的代码核验。数字、问题和状态由工作台根据其验证过的记录算出。名称、证照状态、计数以及授权和申请列表的完整性，仅来自某个成员的陈述。以上内容的可信程度均取决于工作台本身，如有争议，请导出证据包另行核验。",staleDetail:"工作台被设为只查询单个节点，可能缺少最新的记录。"}),P(te,{gone:["The console does not respond","Check your network, and try again. If it keeps failing, tell your administrator."],tampered:["The ledger contradicts itself","A member’s evidence is invalid, or conflicts with a state that the console verified earlier. Tell your administrator and the ledger’s supervisor at once."],other:["The request failed","Try again. If it keeps failing, tell your administrator."]},{gone:["工作台没有响应","请检查网络后重试。如持续失败，请告知管理员。"],tampered:["账本出现矛盾","某个成员的证据无效，或与工作台此前验证过的状态冲突。请立即告知管理员和监督单位。"],other:["请求失败","请重试。如持续失败，请告知管理员。"]}),P(ee,{noBureau:"Choose a bureau above."},{noBureau:"请在上方选择单位。"}),P(J,{why:{...J.en.why,limit:"The console stops at {limit} matches. These are the earliest accepted, and each is verified. Narrow the search, for example by period."},earlierImports:"Release 0.2.0 and earlier imported names as the log had them. Your administrator can search for most of those spellings.",splitPrefix:"The console found the names under a prefix. Evidence proves the answer for the names that it lists, but not that the prefix covers no others."},{why:{...J.zh.why,limit:"匹配记录达到 {limit} 条时即停止查询。以下为最早入账的记录，均已验证。请缩小范围（如限定时间）。"},earlierImports:"0.2.0 及更早版本按日志原样导入名称。管理员可以查询其中的大多数写法。",splitPrefix:"前缀之下的名称由工作台找出。证据只证明所列名称的查询结果，不证明该前缀之下没有其他名称。"})]);function Qe({staff:t,onSignedOut:o}){let r=s(ce);return t.demo?e(k,{tone:"warning",children:r.demo}):e(h,{children:[e("span",{children:[r.signedInAs," ",e(E,{text:t.subject})]}),e("span",{children:[r.roles," ",e("span",{class:"quoted",children:e(M,{items:t.roles.map(i=>r.roleNames[i])})})]}),e(_,{onSignedOut:o})]})}var Ye=[{name:"home",tabs:[["home",""]]},{name:"inbox",tabs:[["waiting","inbox"],["openFindings","findings?state=open"],["cases","cases"]],pages:["findings","case"]},{name:"catalogue",tabs:[["catalogue","catalogue"]],pages:["data-set"]},{name:"grants",tabs:[["given","grants"],["held","held-grants"],["applications","applications"],["review","review"]],pages:["authorisation","application"]},{name:"licences",tabs:[["licences","licences"]],pages:["licence"]},{name:"person",tabs:[["person","person"]]},{name:"report",tabs:[["month","report"],["effectiveness","effectiveness"]],pages:["reconciliation"]},{name:"ledger",tabs:[["records","ledger"],["search","search"],["proposals","proposals"]],pages:["record"]}];function Ze({page:t,params:o}){let r=t==="findings"&&!Te(o)?"report":t;return Ye.find(({tabs:i,pages:n})=>i.some(([,a])=>a===r)||n?.includes(r))}function $e({route:t,mayEnquire:o}){let r=s(c),i=Ze(t);return e("nav",{"aria-label":r.navigation,children:Ye.filter(({name:n})=>n!=="person"||o).map(n=>e("a",{href:L(n.tabs[0]?.[1]??""),"aria-current":n===i?"page":void 0,children:r.pages[n.name]},n.name))})}function Ke({route:t}){let o=s(c),r=Ze(t);if(!r||r.tabs.length<2)return null;let i=n=>n===t.page||n===`${t.page}?${t.params.toString()}`;return e("nav",{class:"tabs","aria-label":o.pages[r.name],children:r.tabs.map(([n,a])=>e("a",{href:L(a),"aria-current":i(a)?"page":void 0,children:o.pages[n]},n))})}function et({totals:t,scope:o},r){return{count:Ee(t.states,r),href:ke(r,o)}}function C(t,o){return et(t,{type:"use",...o})}function mt({bureau:t,month:o,ofMonth:r,ofYearBefore:i}){let n=s(y),a=C(r,{bureau:t,states:["established"]}),d=i?C(i,{bureau:t,states:["established"]}):{count:0,href:""},p=C(r,{bureau:t,type:"served",states:["open","answered"]}),l=C(r,{bureau:t,type:"attempt",states:["open","answered"]}),m=n.established(a.count,n.month(o)),u=[a.count>0&&e("a",{href:a.href,children:m}),d.count>0&&e("a",{href:d.href,children:n.establishedBefore(d.count)}),a.count===0&&m],[f,b]=u.filter(F=>F!==!1),X=p.count+l.count>0,z=a.count+d.count===0;return e(R,{tone:z?X?"plain":"good":"bad",title:f,isState:!0,children:[b&&e("p",{children:b}),X&&e("p",{children:[p.count>0&&[e("a",{href:p.href,children:n.undecided(p.count)})," "],l.count>0&&[e("a",{href:l.href,children:n.refusedUndecided(l.count)})," "],n.undecidedMeans(p.count+l.count)]}),e(W,{rows:r.totals.states,of:{type:"use",bureau:t,states:["open","answered"]}})]})}function tt(t){let o=s(y),{bureau:r,reads_all:i}=t.ofMonth.totals.reader,n=et(t.ofMonth,{states:["open"]}),a=C(t.ofMonth,{states:["established"]});return e(h,{children:[r!==null&&e(mt,{bureau:r,...t}),i&&e("p",{children:[e("a",{href:n.href,children:o.openOfAll(n.count)})," ",e("a",{href:a.href,children:o.establishedOfAll(a.count)})]}),i&&e(W,{rows:t.ofMonth.totals.states,of:{type:"use",states:["open","established"]}})]})}var dt=2;function lt(t){let o=s(y),{separator:r}=s(w),i=de();return n=>{let a=new Map;for(let{claimant:l,count:m}of n){let u=l??t;a.set(u,(a.get(u)??0)+m)}let d=[...a].map(([l,m])=>l===t?o.inOwnRecords(m):o.inRecordsOf(m,i(l))),p=d.splice(dt);return[...d,...p.length>0?[o.moreSources(p.length)]:[]].join(r)}}function pt(t,o){let r=s(y),i=lt(o),{tasks:n=[],changes:a=[],risks:d=[],refusals:p=[]}=x(t.agenda)??{},{toAnswer:l=[],toDecide:m=[]}=x(t.cases)??{},{awaiting:u=[],findings:f=[]}=x(t.inbox)??{},b=["application","objection","recall"].map(g=>{let N=n.filter(A=>A.kind===g),st=N.filter(({state:A})=>A==="overdue").length;return N.length>0&&{what:r.duties[g](N.length),due:N[0]?.due_day??void 0,overdue:st}}),X=l.flatMap(({answer_by_ms:g})=>g??[]),z=m.filter(({state:g})=>g!=="open");return[l.length>0&&{what:r.casesToAnswer(l.length),due:ne(Math.min(...X)-1),overdue:l.filter(({state:g})=>g==="overdue").length},...b,z.length>0&&{what:r.casesToDecide(z.length)},u.length>0&&{what:r.findingsToAnswer,note:i(u)},f.some(({returns_to:g})=>g===o)&&{what:r.changedFindings},d.length>0&&{what:r.grantsAtRisk(De(d).length)},p.length>0&&{what:r.refusals(p.length),note:r.forInformation},a.length>0&&{what:r.changedGrants(Be(a).length),note:r.forInformation}].filter(g=>g!==!1)}function rt({bureau:t}){let o=s(y),{stale:r}=I().context,i=Pe(t,r?{unproven:"on"}:{},1),n=Ve(),a=[...je(n),...pt(i,t)],d=[...Le(i),n],p=d.every(({state:m})=>m==="ready"),l=({what:m,due:u,overdue:f=0,note:b})=>e("li",{children:[e("b",{children:m}),f>0?e(k,{tone:"bad",children:o.overdue(f)}):e("span",{class:"muted",children:u?o.due(u):b})]},m);return e(O,{title:o.waiting,aside:e("a",{href:L("inbox"),children:o.toInbox}),children:[a.length>0&&e("ul",{class:"waits",children:a.map(l)}),a.length===0&&p&&e("p",{class:"empty",children:o.nothingWaits}),e(Fe,{loads:d})]})}var ct=6;function ot({params:t}){let o=s(y),{pages:r}=s(c),{bureau:i,stale:n}=I().context,a=Je(t),d=_e(a,n),p={...d,since:Me(a,-12).toJSON(),until:a.toJSON()},l=v(f=>Promise.all([Ie(d,0,f),Oe(p,f).catch(be)])),[m]=x(l)??[],u=x(v(f=>H("members",{},f)));return e(h,{children:[e("div",{class:"card-head",children:[e(S,{text:r.home}),e(He,{page:"",month:a})]}),u&&e(Ce,{endpoints:u}),m&&e(Xe,{basis:m.basis}),m&&e(ze,{basis:m.basis}),e("div",{class:"columns home",children:[i!==null&&e(rt,{bureau:i}),e(O,{title:o.exchangesIn(o.month(a)),aside:e("a",{href:Re("report",a),children:o.toReport}),children:e(T,{load:l,children:([f,b])=>e(h,{children:[e(Ae,{report:f}),e(tt,{month:a,ofMonth:{totals:f,scope:d},ofYearBefore:b&&{totals:b,scope:p}})]})})}),m&&e(h,{children:[e("div",{class:"card",children:e(qe,{report:m,scope:d})}),e(O,{title:o.pairs,children:e(We,{report:m,shownMax:ct})})]})]}),m?.basis.complete===!1&&e(Ne,{basis:m.basis})]})}var B;async function ft(t){try{B=await import("./chunk-5ILEY6LW.js")}catch(o){throw await H("context",{},t),o}}function nt({route:t,children:o}){let r=s(c);return U(()=>{t.visit!==0&&(scrollTo(0,0),(document.querySelector("[data-result]")??document.querySelector("h1"))?.focus())},[]),e(h,{children:o??e(S,{text:r.noPage,children:r.noPageDetail})})}function ut({route:t}){let o=v(ft);if(B)return e(nt,{route:t,children:B.pageOf(t)});let r=()=>location.reload();return e(T,{load:o.state==="failed"?{...o,retry:r}:o,children:()=>null})}function it({route:t}){return t.page!==""?e(ut,{route:t}):e(nt,{route:t,children:e(ot,{params:t.params})})}function gt({ledger:{trust:t,context:o}}){let r=s(c),i=s(w);return e("footer",{children:e("details",{children:[e("summary",{children:r.whatIsVerified}),e("p",{children:r.legend}),e(pe,{children:[e(q,{name:i.ledger,children:e(E,{text:t.origin})}),e(q,{name:i.ledgerId,children:e("code",{children:re(t.ledgerId)})})]}),e("div",{class:"actions",children:[e(Se,{file:()=>({name:"trust.json",content:o.trust}),label:r.trustFile}),e("a",{class:"button",href:"/verifier.html",download:"muniment-verifier.html",children:[e(Y,{name:"download"})," ",r.offlineVerifier]})]})]})})}function ht({ledger:{context:t},onSignedOut:o}){let r=s(c),i=t.utc_offset_minutes!==-new Date().getTimezoneOffset();return e(h,{children:[e("p",{class:"identity",children:[t.bureau!==null&&e("b",{class:"quoted",children:e(me,{number:t.bureau})}),t.acts_for&&e("span",{children:[r.actsFor," ",e(M,{items:t.acts_for.map(n=>e(se,{kind:"party",name:n}))})]}),t.console?e(Qe,{staff:t.console,onSignedOut:o}):e("span",{children:[r.context," ",e(E,{text:t.name})]}),i&&e(k,{tone:"warning",children:r.otherZone})]}),t.stale&&e(R,{tone:"warning",title:r.stale,children:e("p",{children:r.staleDetail})})]})}function bt({ledger:t,route:o}){let r=s(c),i=v(n=>t.floor(n),{key:String(o.visit)});return i.state!=="ready"||i.value===0n?null:e("p",{class:"muted",children:r.floor(ie(Number(i.value)))})}function yt({ledger:t,route:o,onSignedOut:r}){let[i,n]=[s(c),xe(t,o.visit)],a=G(()=>({bureauCode:d=>oe(t.trust,d),titles:n.titles,hidesCodes:!0,href:fe}),[n]);return e(ve.Provider,{value:t,children:e(we.Provider,{value:n,children:e(ae.Provider,{value:a,children:[e("main",{id:"content",children:[e(ht,{ledger:t,onSignedOut:r}),e(bt,{ledger:t,route:o}),e(Ke,{route:o}),e(Ue,{children:e(it,{route:o},o.visit)}),n.retry&&e("p",{class:"actions muted",role:"status",children:[i.noTitles,e("button",{type:"button",onClick:n.retry,children:i.retry})]})]}),e(gt,{ledger:t})]})})})}function vt({load:t,...o}){let{product:r}=s(c);return t.state==="ready"?e(yt,{ledger:t.value,...o}):e("main",{id:"content",children:[e(S,{text:r}),e(T,{load:t,children:()=>null}),D(t)==="unlisted"&&e("p",{class:"actions",children:e(_,{onSignedOut:o.onSignedOut})})]})}function D(t){return t.state==="failed"?he(t.error).class:void 0}function xt(t){return t.state==="ready"?!!t.value.context.console:D(t)!=="token"&&Z("token")===void 0}function wt({children:t}){return e(le,{product:s(c).product,children:t})}function St({route:t}){let o=v(d=>ye.open(d)),[r,i]=j(!1),n=o.state==="ready"?o.value.context.console?.roles:void 0,a=!r&&D(o)!=="unlisted";return e($.Provider,{value:xt(o)?Ge:void 0,children:[e(wt,{children:a&&e($e,{route:t,mayEnquire:n?.includes("enquirer")??!1})}),r?e(ge,{}):e(vt,{load:o,route:t,onSignedOut:()=>i(!0)})]})}function at(){let t=ue();return e(St,{route:t},t.session)}V(e(K,{children:e(at,{})}),document.body.appendChild(document.createElement("div")));
/*! This file includes the following packages.

@bufbuild/protobuf 2.17.0, (Apache-2.0 AND BSD-3-Clause)

Copyright 2021-2026 Buf Technologies, Inc.

Licensed under the Apache License, Version 2.0 (the "License");
you may not use this file except in compliance with the License.
You may obtain a copy of the License at

     http://www.apache.org/licenses/LICENSE-2.0

Unless required by applicable law or agreed to in writing, software
distributed under the License is distributed on an "AS IS" BASIS,
WITHOUT WARRANTIES OR CONDITIONS OF ANY KIND, either express or implied.
See the License for the specific language governing permissions and
limitations under the License.

Copyright 2008 Google Inc.  All rights reserved.

Redistribution and use in source and binary forms, with or without
modification, are permitted provided that the following conditions are
met:

* Redistributions of source code must retain the above copyright
notice, this list of conditions and the following disclaimer.
* Redistributions in binary form must reproduce the above
copyright notice, this list of conditions and the following disclaimer
in the documentation and/or other materials provided with the
distribution.
* Neither the name of Google Inc. nor the names of its
contributors may be used to endorse or promote products derived from
this software without specific prior written permission.

THIS SOFTWARE IS PROVIDED BY THE COPYRIGHT HOLDERS AND CONTRIBUTORS
"AS IS" AND ANY EXPRESS OR IMPLIED WARRANTIES, INCLUDING, BUT NOT
LIMITED TO, THE IMPLIED WARRANTIES OF MERCHANTABILITY AND FITNESS FOR
A PARTICULAR PURPOSE ARE DISCLAIMED. IN NO EVENT SHALL THE COPYRIGHT
OWNER OR CONTRIBUTORS BE LIABLE FOR ANY DIRECT, INDIRECT, INCIDENTAL,
SPECIAL, EXEMPLARY, OR CONSEQUENTIAL DAMAGES (INCLUDING, BUT NOT
LIMITED TO, PROCUREMENT OF SUBSTITUTE GOODS OR SERVICES; LOSS OF USE,
DATA, OR PROFITS; OR BUSINESS INTERRUPTION) HOWEVER CAUSED AND ON ANY
THEORY OF LIABILITY, WHETHER IN CONTRACT, STRICT LIABILITY, OR TORT
(INCLUDING NEGLIGENCE OR OTHERWISE) ARISING IN ANY WAY OUT OF THE USE
OF THIS SOFTWARE, EVEN IF ADVISED OF THE POSSIBILITY OF SUCH DAMAGE.


@noble/curves 2.5.2, MIT

The MIT License (MIT)

Copyright (c) 2022 Paul Miller (https://paulmillr.com)

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the “Software”), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in
all copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED “AS IS”, WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN
THE SOFTWARE.


@noble/hashes 2.5.1, MIT

The MIT License (MIT)

Copyright (c) 2022 Paul Miller (https://paulmillr.com)

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the “Software”), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in
all copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED “AS IS”, WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN
THE SOFTWARE.


preact 11.3.0, MIT

The MIT License (MIT)

Copyright (c) 2015-present Jason Miller

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE.
*/
