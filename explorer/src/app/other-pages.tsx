// Every page but Home. The browser fetches this module when it first needs one of them.

import type { JSX } from "preact";

import { ApplicationsPage } from "./applications/list";
import { ApplicationPage } from "./applications/page";
import { CasePage } from "./cases/case-page";
import { CasesPage } from "./cases/page";
import { DataSetPage } from "./catalogue/data-set";
import { CataloguePage } from "./catalogue/page";
import { SignedInPage } from "./console/login";
import { FindingsPage } from "./findings/page";
import { hasSelection } from "./findings/selection";
import { GrantsPage } from "./grants/list";
import { GrantPage } from "./grants/page";
import { InboxPage } from "./inbox/page";
import { LedgerPage } from "./ledger/page";
import { LicencesPage } from "./licences/check";
import { LicencePage } from "./licences/page";
import { RecordPage } from "./pages/record";
import { PersonPage } from "./person/page";
import { ProposalsPage } from "./proposals/page";
import { EffectivenessPage } from "./reports/effectiveness";
import { ReportPage } from "./reports/page";
import { ReviewPage } from "./review/page";
import { parseLeafIndex } from "./route";
import type { Route } from "./route";
import { SearchPage } from "./search/page";

export function pageOf({ page, subject, params }: Route): JSX.Element | undefined {
  const index = parseLeafIndex(subject);

  switch (page) {
    case "inbox":
      return <InboxPage params={params} />;
    case "findings":
      return hasSelection(params) ? <FindingsPage params={params} /> : <ReportPage params={params} />;
    case "cases":
      return <CasesPage params={params} />;
    case "catalogue":
      return <CataloguePage params={params} />;
    case "data-set":
      return subject ? <DataSetPage code={subject} /> : undefined;
    case "grants":
      return <GrantsPage side="provider" params={params} />;
    case "held-grants":
      return <GrantsPage side="consumer" params={params} />;
    case "applications":
      return <ApplicationsPage params={params} />;
    case "review":
      return <ReviewPage params={params} />;
    case "licences":
      return <LicencesPage />;
    case "licence":
      return subject ? <LicencePage number={subject} issuer={params.get("issuer")} /> : undefined;
    case "person":
      return <PersonPage />;
    case "report":
      return <ReportPage params={params} isMonthly />;
    case "reconciliation":
      return <ReportPage params={params} />;
    case "effectiveness":
      return <EffectivenessPage params={params} />;
    case "ledger":
      return <LedgerPage />;
    case "search":
      return <SearchPage params={params} />;
    case "proposals":
      return <ProposalsPage />;
    case "signed-in":
      return <SignedInPage />;
  }
  if (index === undefined) return undefined;

  switch (page) {
    case "record":
      return <RecordPage index={index} />;
    case "case":
      return <CasePage index={index} />;
    case "application":
      return <ApplicationPage leaf={Number(index)} />;
    case "authorisation":
      return <GrantPage index={index} params={params} />;
  }
  return undefined;
}
