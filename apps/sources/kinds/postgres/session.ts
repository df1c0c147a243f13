/** One read-only transaction at a PostgreSQL server, with a time limit. */

import { fieldsOf } from '../../../../protocol/fields-of.ts';
import type { Row } from '../../source.ts';

export interface Server {
  /** The URL has no password. */
  readonly url: string;
  readonly password?: string | undefined;
}

export interface Session {
  /** Every value is PostgreSQL's text for it. A list is for `ANY`, and loses the texts that the database cannot hold. */
  select(text: string, values?: readonly unknown[]): Promise<Row[]>;
  /** Ends a failure, and frees cursors and locks. The transaction stays read-only. */
  rollBack(): Promise<unknown>;
  close(): Promise<void>;
}

const connectMs = 5_000;
/** A reader that waits behind a migration would hold a connection for nothing. */
const lockMs = 2_000;
const untranslatable = '22P05';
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

/** As psql does, it tries TLS first unless the URL decides. The library would try only one way. */
async function connect({ url, password }: Server, timeoutMs: number) {
  const { default: pg } = await import('pg');
  const address = new URL(url);
  const settings = address.searchParams;
  if (password !== undefined) settings.set('password', password);
  // With this option, `sslmode` means the same as for psql.
  settings.set('uselibpqcompat', 'true');

  async function attempt(mode: string | null) {
    if (mode !== null) settings.set('sslmode', mode);
    const client = new pg.Client({
      connectionString: address.href,
      application_name: 'ampmesh',
      connectionTimeoutMillis: connectMs,
      query_timeout: timeoutMs,
      types: { getTypeParser: () => String },
    });
    // The next query reports a lost connection.
    client.on('error', () => undefined);
    try {
      await client.connect();
      return client;
    } catch (error) {
      await client.end();
      throw error;
    }
  }

  const mode =
    settings.get('sslmode') ?? (settings.keys().some((key) => key.startsWith('ssl')) ? null : 'prefer');
  if (mode !== 'prefer' && mode !== 'allow') return attempt(mode);

  const startMs = Date.now();
  return attempt('prefer').catch((error) => {
    // Another way helps neither a silent server, nor a wrong password or database.
    if (Date.now() - startMs >= connectMs || ['28P01', '3D000', '53300'].includes(error.code)) throw error;
    return attempt('disable');
  });
}

export async function openSession(server: Server, deadlineAtMs: number): Promise<Session> {
  const leftMs = () => Math.ceil(Math.max(1, deadlineAtMs - Date.now()));
  const client = await connect(server, leftMs() + lockMs).catch(hideDetails);

  try {
    // Local settings also pass through a connection pooler. The zone stays, because views depend on it.
    await client.query(`BEGIN READ ONLY; SET LOCAL DateStyle = 'ISO';
      SET LOCAL lock_timeout = ${lockMs}; SET LOCAL idle_in_transaction_session_timeout = ${leftMs() + lockMs};
      SAVEPOINT opened`);
  } catch (error) {
    await client.end();
    hideDetails(Object(error));
  }

  /** A server whose encoding lacks a character refuses the whole statement. */
  async function canHold(value: unknown): Promise<boolean> {
    if (/^\p{ASCII}*$/u.test(String(value))) return true;

    await client.query('SAVEPOINT encoding');
    try {
      await client.query('SELECT $1::text IS NULL', [String(value)]);
      return true;
    } catch (error) {
      if (fieldsOf(error).code !== untranslatable) throw error;
      await client.query('ROLLBACK TO encoding');
      return false;
    }
  }

  async function fitEncoding(value: unknown): Promise<unknown> {
    if (!Array.isArray(value) || (await canHold(value))) return value;
    const fits = await Array.fromAsync(value, canHold);
    return value.filter((_, at) => fits[at]);
  }

  return {
    async select(text, values = []) {
      await client.query(`SET LOCAL statement_timeout = ${leftMs()}`).catch(hideDetails);
      const fitted = await Array.fromAsync(values, fitEncoding).catch(hideDetails);
      return (await client.query({ text, values: fitted, rowMode: 'array' }).catch(hideDetails)).rows;
    },
    rollBack: () => client.query('ROLLBACK TO opened').catch(hideDetails),
    async close() {
      // A pooler discards a connection that ends inside a transaction. A lost one has no transaction to end.
      const rollBack = { text: 'ROLLBACK', query_timeout: lockMs };
      await Promise.allSettled([client.query(rollBack)]);
      await client.end();
    },
  };
}
