/** What every kind of source must do. A new kind adds a row to `kinds` in `source-mesh.ts`, and one here. A kind of file also adds one in `accounting.system.test.ts`. */
import { expect, onTestFinished, test } from 'vitest';
import { createPostgresKind } from '../../../apps/launch/folder/postgres-kind.ts';
import { searchSources, sourceTools } from '../../../apps/sources/client/index.ts';
import { connectSources } from '../../../client.ts';
import { until } from '../../harness/nodes.ts';
import { hasPostgres, startPostgres } from './postgres-server.ts';
import { startSourceMesh } from './source-mesh.ts';

/** The table and the column in which each kind has its facts. */
const places: Record<string, readonly [string, string] | undefined> = {
  documents: ['lines', 'text'],
  log: ['lines', 'text'],
  gzip: ['lines', 'text'],
  json: ['lines', 'text'],
  table: ['events', 'event'],
  sqlite: ['facts', 'text'],
  ...(hasPostgres && { postgres: ['facts', 'text'] }),
  git: ['commits', 'subject'],
  command: ['lines', 'text'],
  codeTable: ['facts', 'text'],
  codeLog: ['lines', 'text'],
  code: undefined,
  graph: undefined,
};

const secret = 'MadeUp7Value';
const factsOf = (kind: string) => [`${kind}-4711 is overdue`, `${kind}-4712 used password=${secret}`];

test('every kind is found, opened, listed, queried and masked, and is named when it is offline', async () => {
  const { kinds, asker, ask, host } = await startSourceMesh();
  // Its server is too costly for the other users of `kinds`.
  if (hasPostgres) {
    kinds.postgres = async (facts) => {
      const { server, psql, stop } = await startPostgres();
      onTestFinished(stop);
      psql(
        `CREATE TABLE facts (id serial PRIMARY KEY, text text); INSERT INTO facts (text) VALUES ${facts.map((fact) => `('${fact}')`).join()}`,
      );
      return host(
        createPostgresKind('postgres', { server, tables: ['facts'], allowsQueries: true, rule: {} }),
      );
    };
  }
  const sources = connectSources(asker);
  expect(Object.keys(kinds).sort()).toEqual(Object.keys(places).sort());

  for (const [kind, place] of Object.entries(places)) {
    const [fact = ''] = factsOf(kind);
    const identifiers = [`${kind}-4711`];
    const started = await kinds[kind]!(factsOf(kind));
    asker.directory.clear();

    const { records } = await sources.lookup({ identifiers });
    const viaTool = await sourceTools.search_records.run({ identifiers }, { agent: asker, passagesMax: 10 });
    expect(records[0]?.text, kind).toContain(fact);
    expect(viaTool.sources[0]?.text, kind).toContain(fact);
    expect(JSON.stringify((await searchSources(asker, identifiers[0]!, {})).passages), kind).toContain(fact);
    expect((await ask(`What about ${identifiers[0]}?`)).text, kind).toContain(fact);
    if (place === undefined) continue;

    const [table, column] = place;
    const opened = await sources.open(records[0]!);
    const catalogue = await sources.catalogue({ owner: kind });
    expect(JSON.stringify(opened.records), kind).toContain(fact);
    expect(catalogue.entries, kind).toHaveLength(1);
    expect(JSON.stringify([opened, catalogue]), kind).not.toContain(secret);

    const sql = `SELECT count(*), count_if(${column} LIKE '%overdue%'), count_if(${column} LIKE '%${secret}%') FROM ${table}`;
    const { rows, coverage } = await sources.query({ sql, owner: kind });
    expect(rows, kind).toEqual([[records[0]!.machine, kind, 2, 1, 0]]);
    expect(coverage, kind).toMatchObject({
      isComplete: true,
      gaps: [{ severity: 'masked' }],
      sources: [{ rowCount: 1, readCount: kind === 'documents' ? 2 : 1 }],
    });

    await started?.close();
    await until(async () => (await asker.listAgents([started!.did]))[0]?.isOnline === false);
    asker.directory.clear();
    expect(await sources.query({ sql, owner: kind }), kind).toMatchObject({
      rows: [],
      coverage: {
        isComplete: false,
        gaps: expect.arrayContaining([expect.objectContaining({ source: kind })]),
      },
    });
  }
});
