/** An upgraded home tells nothing that it had withheld. Each form that a release has learnt to read has a marker. */

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { expect, onTestFinished, test } from 'vitest';
import { bin } from '../../harness/command.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { makeFolder } from './local-share.ts';
import { writeParquet } from './write-parquet.ts';

const plant = `
  mkdir data; cd data
  git init -q
  commit() { git add -A; git -c user.name=A -c user.email=a@example.org commit --allow-empty -qm "$1"; }
  (seq -f 'Rule %g of the offer' 12; echo 'Our lowest price for crate-5501 is MKrenamed.') > draft.md; commit Begin
  seq -f 'Rule %g of the offer' 12 > draft.md; commit Clean
  git mv draft.md offer.md; commit Publish
  commit 'crate-5501 MKempty'

  log() { for n in 1 2 3; do echo "2026-03-10T08:14:0$n"Z INFO crate-550$n MK$1; done; }
  log plain > app.log
  log gzip | gzip > a.log.1.gz
  log old > app.log.old
  log xz | xz > b.log.2.xz
  log zstd | zstd > d.log.2.zst
  log bzip | bzip2 > e.log.2.bz2
  log lz | lz4 > f.log.2.lz4
  log named | gzip > mail.info.gz
  log bak > app.log.bak
  log tilde > app.log~
  log tar > c.log; tar czf c.log.tar.gz c.log; rm c.log
  log excluded > pay.log; log excluded > pay.log.old; log excluded > pay.log.bak; log excluded | xz > pay.log.2.xz`;

const markers = {
  '0.7.0': ['gzip', 'plain'],
  '0.8.0': ['bzip', 'empty', 'gzip', 'lz', 'named', 'old', 'plain', 'renamed', 'xz', 'zstd'],
};
const newMarkers = ['bak', 'parquet', 'tilde'];

/** The markers that lookups, and queries if the release has them, return. */
async function readMarkers(machine: ServiceMachine): Promise<string[]> {
  await machine.untilOutput(/MKplain/, 'search', 'crate-5501');
  const { httpUrl } = (await machine.status()).service!.node;
  const token = readFileSync(join(machine.home, '.ampmesh/node/agent-token'), 'utf8').trim();
  const client = new Client({ name: 'reader', version: '1' });
  const requestInit = { headers: { authorization: `Bearer ${token}` } };
  await client.connect(
    new StreamableHTTPClientTransport(new URL('/mcp?tools=all', httpUrl), { requestInit }),
  );

  const replies = [
    await client.callTool({ name: 'search_records', arguments: { identifiers: ['crate-5501'] } }),
  ];
  if ((await client.listTools()).tools.some(({ name }) => name === 'query')) {
    for (const sql of ["SELECT DISTINCT regexp_extract(text, 'MK[a-z]+') FROM lines", 'FROM stock']) {
      replies.push(await client.callTool({ name: 'query', arguments: { sql } }));
    }
  }
  await client.close();
  return [...new Set(JSON.stringify(replies).match(/(?<=MK)[a-z]+/g))].sort();
}

test.each([
  ['0.7.0', ['add', 'data']],
  ['0.8.0', ['access', 'consent']],
] as const)('a share of %s tells no more until its owner runs %j', async (release, consent) => {
  const folder = makeFolder();
  const office = new ServiceMachine(join(folder, 'office'));
  onTestFinished(async () => void (await office.try('down')));
  execFileSync('sh', ['-ec', plant], { cwd: office.home });
  await writeParquet(join(office.home, 'data/stock.parquet'), "SELECT 'crate-5501' item, 'MKparquet' note");

  office.command = unpackRelease(release, join(folder, 'release'));
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  await office.run('add', 'data', '--exclude', 'pay.log');
  const leaked = release === '0.8.0' ? ['excluded'] : [];
  expect(await readMarkers(office)).toEqual([...markers[release], ...leaked].sort());
  await office.run('down');

  office.command = bin;
  await office.run('up', '--detach');
  expect(await readMarkers(office)).toEqual(markers[release]);

  await office.run(...consent);
  await office.untilPart('data', ({ notice }) => notice === undefined);
  expect(await readMarkers(office)).toEqual([...markers['0.8.0'], ...newMarkers].sort());
});
