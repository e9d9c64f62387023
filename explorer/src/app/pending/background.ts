// What the first person's page showed beside a write, read again for the second.

import type { AuthorisationGranted, Record as LedgerRecord } from "../../gen/muniment/v1/record_pb";
import type { Application, Item } from "../generated/json";
import { readApplications, readEntry, readGrants, readItems } from "../sharing/things";
import type { Task } from "../write/task";

/** The things on whose pages a write is shown. */
export interface Matter {
  readonly application?: number | undefined;
  readonly grant?: number | undefined;
  readonly dataSets: readonly string[];
}

/** A change to the terms or the entry makes the write outdated, so the present ones are those that it replaces. */
export interface Background extends Pick<Task, "terms" | "entry"> {
  readonly items: readonly Item[];
  readonly application?: Application | undefined;
}

function matterOfGrant({ application, dataSets }: AuthorisationGranted): Matter {
  return { application: application && Number(application.index), dataSets };
}

export function matterOf({ body }: LedgerRecord): Matter {
  switch (body.case) {
    case "authorisationGranted":
      return matterOfGrant(body.value);
    case "authorisationAmended":
      return { grant: Number(body.value.authorisation?.index), dataSets: body.value.terms?.dataSets ?? [] };
    case "catalogueUpdated":
      return { dataSets: body.value.entry ? [body.value.entry.dataSet] : [] };
    default:
      return { dataSets: [] };
  }
}

export async function readBackground(record: LedgerRecord, signal: AbortSignal): Promise<Background> {
  const { application, grant, dataSets } = matterOf(record);

  if (record.body.case === "catalogueUpdated") {
    const entry = await readEntry(dataSets[0] ?? "", signal);
    return entry ? { items: entry.items, entry } : { items: [] };
  }

  const items = await readItems(dataSets, signal);
  if (application !== undefined) {
    const { applications } = await readApplications({ leaf: application, with_closed: true }, signal);
    return { items, application: applications[0] };
  }

  const [amended] = grant === undefined ? [] : (await readGrants({ leaf: grant }, signal)).grants;
  return amended ? { items, terms: amended.scheduled_terms ?? amended.terms } : { items };
}
