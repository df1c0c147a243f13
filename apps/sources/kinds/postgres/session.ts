/** One read-only transaction at a PostgreSQL server, with a time limit. */
import type { Row } from '../../source.ts';

export interface Server {
  /** It has no password. */
  readonly url: string;
  readonly password?: string | undefined;
}

export interface Session {
  /** Every value is PostgreSQL's text for it. */
  select(text: string, values?: readonly unknown[]): Promise<Row[]>;
  /** Ends a failure, and frees cursors and locks. The transaction stays read-only. */
  rollBack(): Promise<unknown>;
  close(): Promise<void>;
}

const connectMs = 5_000;
/** A reader that waits behind a migration would hold a connection for nothing. */
const lockMs = 2_000;
const reasons: Readonly<Record<string, string>> = {
  '28P01': 'the server refused the password',
  '42501': 'its user may not read that',
  '55P03': 'it is locked',
  '57014': 'the time ran out. A shorter time window is faster',
  '25006': 'reading it would write to the database',
};

/** A server's message may quote a cell, so only the owner gets it, as the `cause`. */
function hideDetails(cause: { readonly code?: string }): never {
  throw new Error(reasons[cause.code ?? ''] ?? `PostgreSQL failed (${cause.code ?? 'no connection'})`, {
    cause,
  });
}

export async function openSession({ url, password }: Server, deadlineAtMs: number): Promise<Session> {
  const { default: pg } = await import('pg');
  const leftMs = () => Math.ceil(Math.max(1, deadlineAtMs - Date.now()));
  const address = new URL(url);
  if (password !== undefined) address.searchParams.set('password', password);
  // `sslmode` then means what it does for psql.
  address.searchParams.set('uselibpqcompat', 'true');
  const client = new pg.Client({
    connectionString: address.href,
    application_name: 'ampmesh',
    connectionTimeoutMillis: connectMs,
    query_timeout: leftMs() + lockMs,
    types: { getTypeParser: () => String },
  });
  // The next query reports a lost connection.
  client.on('error', () => undefined);

  try {
    await client.connect();
    // Local settings also pass through a connection pooler.
    await client.query(`BEGIN READ ONLY; SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO';
      SET LOCAL lock_timeout = ${lockMs}; SET LOCAL idle_in_transaction_session_timeout = ${leftMs() + lockMs};
      SAVEPOINT opened`);
  } catch (error) {
    await client.end();
    hideDetails(Object(error));
  }

  return {
    async select(text, values = []) {
      await client.query(`SET LOCAL statement_timeout = ${leftMs()}`).catch(hideDetails);
      return (await client.query({ text, values: [...values], rowMode: 'array' }).catch(hideDetails)).rows;
    },
    rollBack: () => client.query('ROLLBACK TO opened').catch(hideDetails),
    close: () => client.end(),
  };
}
