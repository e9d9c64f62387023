import{$ as ie,Aa as pe,Ba as I,Da as S,Fa as M,Gb as T,Gc as Le,Ha as y,Ia as ce,Ib as we,K as re,Ka as L,La as fe,Mc as Ce,Oc as Pe,Qa as ue,Qc as Xe,Qd as qe,Rc as ze,S as oe,Sa as R,Sc as Ne,Ta as ge,Tc as Je,Uc as Me,Va as he,Zb as Se,Zc as Re,_a as _,_b as Te,a as g,b as V,ca as ne,cc as ke,d as j,dc as b,e as G,eb as be,fb as ye,fc as Ee,g as U,ga as ae,gb as H,ha as E,j as Y,ka as J,kd as _e,la as se,ld as He,md as Ae,n as x,nb as ve,o as e,ob as xe,oc as v,od as Ie,p as Q,pc as q,q as Z,qc as Oe,r as $,s,t as K,ta as me,u as ee,ua as de,v as N,w as c,x as te,xa as le,ya as w,za as O}from"./chunk-IAWO3H4Z.js";function C(t,o,r){return[t,Y({...t.en,...o},{...t.zh,...r})]}var Be=new Map([C(x,{verified:"Verified"},{verified:"已核验"}),C(c,{product:"Console",legend:"Whatever has a green mark was checked in this browser, with code from your bureau’s console. Figures, findings and states are computed by the console, from records that it verified. Names, licences’ states, counters, and that a list of grants or applications is complete, are one member’s word. All of it is only as reliable as the console: in a dispute, have a package verified elsewhere.",staleDetail:"The console is set to ask only one node, so the latest records may be missing."},{product:"工作台",legend:"带绿色标记的内容已在本浏览器中用本单位工作台提供的代码核验。数字、问题和状态由工作台根据其验证过的记录算出。名称、证照状态、计数以及授权和申请列表的完整性，仅来自某个成员的陈述。以上内容的可信程度均取决于工作台本身，如有争议，请导出证据包另行核验。",staleDetail:"工作台被设为只查询单个节点，可能缺少最新的记录。"}),C(te,{gone:["The console does not respond","Check your network, and try again. If it keeps failing, tell your administrator."],tampered:["The ledger contradicts itself","A member’s evidence is invalid, or conflicts with a state that the console verified earlier. Tell your administrator and the ledger’s supervisor at once."],other:["The request failed","Try again. If it keeps failing, tell your administrator."]},{gone:["工作台没有响应","请检查网络后重试。如持续失败，请告知管理员。"],tampered:["账本出现矛盾","某个成员的证据无效，或与工作台此前验证过的状态冲突。请立即告知管理员和监督单位。"],other:["请求失败","请重试。如持续失败，请告知管理员。"]}),C(ee,{noBureau:"Choose a bureau above."},{noBureau:"请在上方选择单位。"}),C(N,{why:{...N.en.why,limit:"The console stops at {limit} matches. These are the earliest accepted, and each is verified. Narrow the search, for example by period."},earlierImports:"Release 0.2.0 and earlier imported names as the log had them. Your administrator can search for most of those spellings.",splitPrefix:"The console found the names under a prefix. Evidence proves the answer for the names that it lists, but not that the prefix covers no others."},{why:{...N.zh.why,limit:"匹配记录达到 {limit} 条时即停止查询。以下为最早入账的记录，均已验证。请缩小范围（如限定时间）。"},earlierImports:"0.2.0 及更早版本按日志原样导入名称。管理员可以查询其中的大多数写法。",splitPrefix:"前缀之下的名称由工作台找出。证据只证明所列名称的查询结果，不证明该前缀之下没有其他名称。"})]);function We({staff:t,onSignedOut:o}){let r=s(ce);return t.demo?e(S,{tone:"warning",children:r.demo}):e(g,{children:[e("span",{children:[r.signedInAs," ",e(E,{text:t.subject})]}),e("span",{children:[r.roles," ",e("span",{class:"quoted",children:e(J,{items:t.roles.map(n=>r.roleNames[n])})})]}),e(R,{onSignedOut:o})]})}var De=[{name:"home",tabs:[["home",""]]},{name:"inbox",tabs:[["waiting","inbox"],["openFindings","findings?state=open&type=use"],["cases","cases"]],pages:["findings","case"]},{name:"catalogue",tabs:[["catalogue","catalogue"]],pages:["data-set"]},{name:"grants",tabs:[["given","grants"],["held","held-grants"],["applications","applications"],["review","review"]],pages:["authorisation","application"]},{name:"licences",tabs:[["licences","licences"]],pages:["licence"]},{name:"person",tabs:[["person","person"]]},{name:"report",tabs:[["month","report"],["effectiveness","effectiveness"]],pages:["reconciliation"]},{name:"ledger",tabs:[["records","ledger"],["search","search"],["proposals","proposals"]],pages:["record"]}];function Fe({page:t,params:o}){let r=t==="findings"&&!Te(o)?"report":t;return De.find(({tabs:n,pages:i})=>n.some(([,a])=>a===r)||i?.includes(r))}function Ve({route:t,mayEnquire:o}){let r=s(c),n=Fe(t);return e("nav",{"aria-label":r.navigation,children:De.filter(({name:i})=>i!=="person"||o).map(i=>e("a",{href:L(i.tabs[0]?.[1]??""),"aria-current":i===n?"page":void 0,children:r.pages[i.name]},i.name))})}function je({route:t}){let o=s(c),r=Fe(t);if(!r||r.tabs.length<2)return null;let n=i=>i===t.page||i===`${t.page}?${t.params.toString()}`;return e("nav",{class:"tabs","aria-label":o.pages[r.name],children:r.tabs.map(([i,a])=>e("a",{href:L(a),"aria-current":n(a)?"page":void 0,children:o.pages[i]},i))})}function P({totals:t,scope:o},r){let n={type:"use",...r};return{count:ke(t.states,n),href:Se(n,o)}}function et({bureau:t,month:o,ofMonth:r,ofYearBefore:n}){let i=s(b),a=P(r,{bureau:t,states:["established"]}),m=P(r,{bureau:t,states:["open","answered"]}),d=P(n,{bureau:t,states:["established"]}),f=i.established(a.count,i.month(o)),l=[a.count>0&&e("a",{href:a.href,children:f}),d.count>0&&e("a",{href:d.href,children:i.establishedBefore(d.count)}),a.count===0&&f],[h,u]=l.filter(X=>X!==!1),k=a.count+d.count===0;return e(M,{tone:k?m.count>0?"plain":"good":"bad",title:h,isState:!0,children:[u&&e("p",{children:u}),m.count>0&&e("p",{children:[e("a",{href:m.href,children:i.undecided(m.count)})," ",i.undecidedMeans]})]})}function Ge(t){let o=s(b),{bureau:r,reads_all:n}=t.ofMonth.totals.reader,i=P(t.ofMonth,{states:["open"]}),a=P(t.ofMonth,{states:["established"]});return e(g,{children:[r!==null&&e(et,{bureau:r,...t}),n&&e("p",{children:[e("a",{href:i.href,children:o.openOfAll(i.count)})," ",e("a",{href:a.href,children:o.establishedOfAll(a.count)})]})]})}var tt=2;function rt(t){let o=s(b),{separator:r}=s(x),n=de();return i=>{let a=new Map;for(let{claimant:f,count:l}of i){let h=f??t;a.set(h,(a.get(h)??0)+l)}let m=[...a].map(([f,l])=>f===t?o.inOwnRecords(l):o.inRecordsOf(l,n(f))),d=m.splice(tt);return[...m,...d.length>0?[o.moreSources(d.length)]:[]].join(r)}}function ot(t,o){let r=s(b),n=rt(o),{tasks:i=[],changes:a=[],risks:m=[]}=v(t.agenda)??{},{toAnswer:d=[],toDecide:f=[]}=v(t.cases)??{},{awaiting:l=[],findings:h=[]}=v(t.inbox)??{},u=["application","objection","recall"].map(p=>{let z=i.filter(A=>A.kind===p),Ke=z.filter(({state:A})=>A==="overdue").length;return z.length>0&&{what:r.duties[p](z.length),due:z[0]?.due_day??void 0,overdue:Ke}}),k=d.flatMap(({answer_by_ms:p})=>p??[]),X=f.filter(({state:p})=>p!=="open"),D=new Set(a.map(({grant:p})=>p)),F=new Set(m.map(({leaf:p})=>p));return[d.length>0&&{what:r.casesToAnswer(d.length),due:ie(Math.min(...k)-1),overdue:d.filter(({state:p})=>p==="overdue").length},...u,X.length>0&&{what:r.casesToDecide(X.length)},l.length>0&&{what:r.findingsToAnswer,note:n(l)},h.some(({returns_to:p})=>p===o)&&{what:r.changedFindings},F.size>0&&{what:r.grantsAtRisk(F.size)},D.size>0&&{what:r.changedGrants(D.size),note:r.forInformation}].filter(p=>p!==!1)}function Ue({bureau:t}){let o=s(b),{stale:r}=H().context,n=Oe(t,r?{unproven:"on"}:{},1),i=ot(n,t),a=q(n).every(({state:d})=>d==="ready"),m=({what:d,due:f,overdue:l=0,note:h})=>e("li",{children:[e("b",{children:d}),l>0?e(S,{tone:"bad",children:o.overdue(l)}):e("span",{class:"muted",children:f?o.due(f):h})]},d);return e(O,{title:o.waiting,aside:e("a",{href:L("inbox"),children:o.toInbox}),children:[i.length>0&&e("ul",{class:"waits",children:i.map(m)}),i.length===0&&a&&e("p",{class:"empty",children:o.nothingWaits}),e(Ie,{loads:q(n)})]})}var it=6;function Ye({params:t}){let o=s(b),{pages:r}=s(c),{bureau:n,stale:i}=H().context,a=Xe(t),m=Je(a,i),d={...m,since:ze(a,-12).toJSON(),until:a.toJSON()},f=y(u=>Promise.all([Re(m,0,u),Ee(d,u)])),[l]=v(f)??[],h=v(y(u=>_("members",{},u)));return e(g,{children:[e("div",{class:"card-head",children:[e(w,{text:r.home}),e(Me,{page:"",month:a})]}),h&&e(Le,{endpoints:h}),l&&e(Ce,{basis:l.basis}),e("div",{class:"columns home",children:[n!==null&&e(Ue,{bureau:n}),e(O,{title:o.exchangesIn(o.month(a)),aside:e("a",{href:Ne("report",a),children:o.toReport}),children:e(T,{load:f,children:([u,k])=>e(g,{children:[e(_e,{report:u}),e(Ge,{month:a,ofMonth:{totals:u,scope:m},ofYearBefore:{totals:k,scope:d}})]})})}),l&&e(g,{children:[e("div",{class:"card",children:e(He,{report:l,scope:m})}),e(O,{title:o.pairs,children:e(Ae,{report:l,shownMax:it})})]})]}),l?.basis.complete===!1&&e(Pe,{basis:l.basis})]})}var B;async function nt(t){try{B=await import("./chunk-EPPRBFZ7.js")}catch(o){throw await _("context",{},t),o}}function Qe({route:t,children:o}){let r=s(c);return G(()=>{t.visit!==0&&(scrollTo(0,0),(document.querySelector("[data-result]")??document.querySelector("h1"))?.focus())},[]),e(g,{children:o??e(w,{text:r.noPage,children:r.noPageDetail})})}function at({route:t}){let o=y(nt);if(B)return e(Qe,{route:t,children:B.pageOf(t)});let r=()=>location.reload();return e(T,{load:o.state==="failed"?{...o,retry:r}:o,children:()=>null})}function Ze({route:t}){return t.page!==""?e(at,{route:t}):e(Qe,{route:t,children:e(Ye,{params:t.params})})}function st({ledger:{trust:t,context:o}}){let r=s(c),n=s(x);return e("footer",{children:e("details",{children:[e("summary",{children:r.whatIsVerified}),e("p",{children:r.legend}),e(pe,{children:[e(I,{name:n.ledger,children:e(E,{text:t.origin})}),e(I,{name:n.ledgerId,children:e("code",{children:re(t.ledgerId)})})]}),e("div",{class:"actions",children:[e(we,{file:()=>({name:"trust.json",content:o.trust}),label:r.trustFile}),e("a",{class:"button",href:"/verifier.html",download:"muniment-verifier.html",children:[e(Q,{name:"download"})," ",r.offlineVerifier]})]})]})})}function mt({ledger:{context:t},onSignedOut:o}){let r=s(c),n=t.utc_offset_minutes!==-new Date().getTimezoneOffset();return e(g,{children:[e("p",{class:"identity",children:[t.bureau!==null&&e("b",{class:"quoted",children:e(me,{number:t.bureau})}),t.acts_for&&e("span",{children:[r.actsFor," ",e(J,{items:t.acts_for.map(i=>e(se,{kind:"party",name:i}))})]}),t.console?e(We,{staff:t.console,onSignedOut:o}):e("span",{children:[r.context," ",e(E,{text:t.name})]}),n&&e(S,{tone:"warning",children:r.otherZone})]}),t.stale&&e(M,{tone:"warning",title:r.stale,children:e("p",{children:r.staleDetail})})]})}function dt({ledger:t,route:o}){let r=s(c),n=y(i=>t.floor(i),{key:String(o.visit)});return n.state!=="ready"||n.value===0n?null:e("p",{class:"muted",children:r.floor(ne(Number(n.value)))})}function lt({ledger:t,route:o,onSignedOut:r}){let[n,i]=[s(c),ve(t,o.visit)],a=U(()=>({bureauCode:m=>oe(t.trust,m),titles:i.titles,hidesCodes:!0,href:fe}),[i]);return e(ye.Provider,{value:t,children:e(xe.Provider,{value:i,children:e(ae.Provider,{value:a,children:[e("main",{id:"content",children:[e(mt,{ledger:t,onSignedOut:r}),e(dt,{ledger:t,route:o}),e(je,{route:o}),e(qe,{children:e(Ze,{route:o},o.visit)}),i.retry&&e("p",{class:"actions muted",role:"status",children:[n.noTitles,e("button",{type:"button",onClick:i.retry,children:n.retry})]})]}),e(st,{ledger:t})]})})})}function pt({load:t,...o}){let{product:r}=s(c);return t.state==="ready"?e(lt,{ledger:t.value,...o}):e("main",{id:"content",children:[e(w,{text:r}),e(T,{load:t,children:()=>null}),W(t)==="unlisted"&&e("p",{class:"actions",children:e(R,{onSignedOut:o.onSignedOut})})]})}function W(t){return t.state==="failed"?he(t.error).class:void 0}function ct(t){return t.state==="ready"?!!t.value.context.console:W(t)!=="token"&&Z("token")===void 0}function ft({children:t}){return e(le,{product:s(c).product,children:t})}function ut({route:t}){let o=y(m=>be.open(m)),[r,n]=j(!1),i=o.state==="ready"?o.value.context.console?.roles:void 0,a=!r&&W(o)!=="unlisted";return e($.Provider,{value:ct(o)?Be:void 0,children:[e(ft,{children:a&&e(Ve,{route:t,mayEnquire:i?.includes("enquirer")??!1})}),r?e(ge,{}):e(pt,{load:o,route:t,onSignedOut:()=>n(!0)})]})}function $e(){let t=ue();return e(ut,{route:t},t.session)}V(e(K,{children:e($e,{})}),document.body.appendChild(document.createElement("div")));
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
