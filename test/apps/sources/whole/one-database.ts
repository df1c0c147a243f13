/** Plain DuckDB with all rows, and sources that hold shares of its tables. The oracle shares no code with the planner. */
import { DuckDBInstance } from '@duckdb/node-api';
import { onTestFinished } from 'vitest';
import { serveDocuments } from '../../../../apps/documents/client/index.ts';
import { listSources } from '../../../../apps/sources/client/index.ts';
import { stackRows } from '../../../../apps/sources/client/query-rows.ts';
import type { Input } from '../../../../apps/sources/kinds/index.ts';
import { openExit } from '../../../../apps/sources/serve/open-exit.ts';
import { dialect } from '../../../../apps/sources/sql/database.ts';
import { connectSources } from '../../../../client.ts';
import { documentsCapability } from '../../../../protocol/own-marks.ts';
import {
  type OperationReply,
  type OperationRequest,
  operationTags,
  type QueryResult,
  quoteText,
  type Rows,
  type SourceQuery,
} from '../../../../protocol/sources/index.ts';
import { openIntegrations } from '../../../../server/integrations.ts';
import { nodesInProcess, until } from '../../../harness/nodes.ts';
import { startSourceMesh } from '../source-mesh.ts';

export async function openOracle() {
  const instance = await DuckDBInstance.create(':memory:', { threads: '1' });
  const db = await instance.connect();
  onTestFinished(() => {
    db.closeSync();
    instance.closeSync();
  });
  await db.run(dialect);

  async function read(sql: string): Promise<Rows> {
    const from = `FROM query(${quoteText(sql)})`;
    const described = (await db.runAndReadAll(`DESCRIBE ${from}`)).getRows();
    const columns = described.map(([name, type]) => ({
      name: String(name),
      type: String(type).replace('"NULL"', 'INTEGER'),
    }));
    const texts = columns.map((_, at) => `#${at + 1}::VARCHAR`);
    return { columns, rows: (await db.runAndReadAll(`SELECT ${texts} ${from}`)).getRows() as Rows['rows'] };
  }

  return {
    run: (sql: string) => db.run(sql),
    query: async (sql: string) => stackRows([await read(sql)]),
    toTable: async (file: string, sql: string): Promise<Input> => ({
      kind: 'rows',
      file,
      ...(await read(sql)),
    }),
  };
}

/** Doubles may differ in their last digits. Rows are sorted, unless their order matters. */
export function toComparable({ columns, rows }: Pick<QueryResult, 'columns' | 'rows'>, isOrdered = false) {
  const round = (value: unknown, at: number) =>
    columns[at]!.type === 'DOUBLE' && typeof value === 'number' ? Math.fround(value) : value;
  const lines = rows.map((row) => JSON.stringify(row.map(round)));
  return { columns, rows: isOrdered ? lines : lines.sort() };
}

/** Three real nodes. With `reusesReplies`, a source computes equal requests once, so its tables must not change. */
export async function startOwners({ reusesReplies = false } = {}) {
  const mesh = nodesInProcess({ openIntegrations });
  await mesh.startSome(3);
  const world = await startSourceMesh(mesh);
  const sources = connectSources(world.asker);
  const exchanges: {
    readonly source: string;
    readonly sql: string;
    readonly reply: OperationReply<'query'>;
  }[] = [];

  /** A test may change the tables later, and alter each reply. */
  async function addOwner(name: string, place: number, inputs: Input[] = [], cacheFolder?: string) {
    const agent = await mesh.attach(place, name, [{ ...documentsCapability, guarantees: operationTags }]);
    const owner = { agent, inputs, alter: (reply: OperationReply<'query'>) => reply };
    const exit = openExit(
      { allowsQueries: true, listInputs: () => owner },
      { cursorKey: Buffer.alloc(32), ...(cacheFolder && { cacheFolder }) },
    );
    onTestFinished(exit.close);

    const replies = new Map<string, OperationReply<'query'>>();
    async function operate(request: OperationRequest<'query'>) {
      const key = JSON.stringify({ ...request, timeoutMs: undefined });
      const reply = replies.get(key) ?? owner.alter((await exit.operate(request)) as OperationReply<'query'>);
      if (reusesReplies) replies.set(key, reply);
      exchanges.push({ source: name, sql: request.sql, reply });
      return reply;
    }
    serveDocuments(agent, { share: 'passages', version: () => '1', search: () => Promise.reject(), operate });
    await until(async () => (await listSources(world.asker, { among: [agent.did] })).sources.length > 0);
    return owner;
  }

  function whole(sql: string, more: Partial<SourceQuery> = {}) {
    exchanges.length = 0;
    return sources.query({ sql, whole: true, timeoutMs: 120_000, ...more });
  }
  return { ...world, sources, exchanges, addOwner, whole };
}

export const countSent = ({ coverage }: QueryResult) =>
  coverage.sources.reduce((sum, { rowCount = 0 }) => sum + rowCount, 0);
