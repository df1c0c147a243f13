/** Applies a share's consent to the tables of a PostgreSQL database. */
import type { MaskInit } from '../../masking/credentials.ts';
import { type Relation, selectCatalogue } from '../kinds/postgres/read-catalogue.ts';
import { readLineage, toSqlName } from '../kinds/postgres/read-lineage.ts';
import { openSession, type Server } from '../kinds/postgres/session.ts';
import type { Choices, Consent, ConsentFile } from './consent-file.ts';
import {
  hasChoices,
  hasRecorded,
  listDerived,
  listWaiting,
  recordChoices,
  type TableShape,
} from './judge-tables.ts';

export interface PostgresConsentInit extends Choices, MaskInit {
  readonly server: Server;
  readonly tables: readonly string[];
  /** If this is absent, nothing waits, as in a preview. */
  readonly consent?: ConsentFile | undefined;
}

/** A list of all tables restricts nothing, unless a column is masked. */
export function toChoices({ mask, tables }: PostgresConsentInit, consent: Consent | undefined): Choices {
  const isWhole = (consent === undefined || consent.hasAllTables) && !mask?.length;
  return isWhole ? {} : { mask, tables: tables.map(toSqlName) };
}

export async function readTables(
  { server, tables }: PostgresConsentInit,
  choices: Choices,
  deadlineAtMs: number,
): Promise<{ relations: Relation[]; file: string; tables: TableShape[] }> {
  const session = await openSession(server, deadlineAtMs);
  try {
    const relations = await selectCatalogue(session, tables);
    return { relations, file: '', tables: hasChoices(choices) ? await readLineage(session, relations) : [] };
  } finally {
    await session.close();
  }
}

/** Returns a function that reads the catalogue, and judges its columns. Its first call records new choices. */
export function openPostgresConsent(init: PostgresConsentInit) {
  const { consent } = init;
  let isRecorded = false;

  return async (deadlineAtMs: number) => {
    const choices = toChoices(init, consent?.read());
    const { relations, ...shape } = await readTables(init, choices, deadlineAtMs);
    if (!isRecorded && consent !== undefined && !hasRecorded(consent.read(), choices)) {
      consent.write(recordChoices(consent.read(), choices, [shape]));
    }
    isRecorded = true;

    const shared = shape.tables.filter(({ name }) => choices.tables?.includes(name));
    const seen = consent === undefined ? shared : (consent.read().seen?.[0]?.tables ?? []);
    const waitingColumns = listWaiting(shared, seen, choices);
    return { relations, waitingColumns, maskedColumns: listDerived(shape.tables, init) };
  };
}
