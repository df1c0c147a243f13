/** A shared folder without a mesh, for tests of its readers. What a test opens ends with it. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { listFolder } from '../../../apps/documents/host/list-folder.ts';
import { openFolderRecords } from '../../../apps/sources/folder/folder-records.ts';
import type { Inclusion } from '../../../apps/sources/folder/inclusions.ts';
import type { Exit } from '../../../apps/sources/serve/open-exit.ts';
import type {
  OperationReply,
  OperationRequest,
  SourceRequest,
  TimeWindow,
} from '../../../protocol/sources/index.ts';
import { writeFiles } from '../documents/owners.ts';

/** A busy machine must not cut a reply short. */
const timeoutMs = 120_000;

export function makeFolder(files: Record<string, string | Buffer> = {}): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'ampmesh-readers-')));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return writeFiles(folder, files);
}

export function openLocalShare(
  folder: string,
  include: readonly Inclusion[],
  more: Partial<Parameters<typeof openFolderRecords>[0]> = {},
) {
  const init = { folder, include, onProblem: () => undefined, ...more };
  const records = openFolderRecords(init, [...include, 'queries'], {
    cursorKey: Buffer.alloc(32),
    cacheFolder: join(makeFolder(), 'cache'),
  });
  const refresh = () => records.divide(listFolder(folder, undefined, init));
  refresh();
  return { ...askExit({ ...records, records: records.answer }), refresh, describe: records.describe };
}

export function askExit(exit: Pick<Exit, 'records' | 'operate' | 'close'>) {
  onTestFinished(exit.close);
  const ask = (request: SourceRequest) => exit.records(request, { deadlineAtMs: Date.now() + timeoutMs });
  const operate = async <Request extends OperationRequest>(request: Request) =>
    (await exit.operate({ ...request, timeoutMs })) as OperationReply<Request['kind']>;

  return {
    ask,
    operate,
    lookUp: async (identifier: string, window: TimeWindow = {}) =>
      (await ask({ kind: 'lookup', identifiers: [identifier], ...window })).records,
    async query(sql: string, window: TimeWindow = {}) {
      const { result, error, coverage } = await operate({
        kind: 'query',
        sql,
        machine: 'm',
        source: 's',
        bytesMax: 2 ** 20,
        ...window,
      });
      expect(error).toBeUndefined();
      return { rows: result?.rows.map((row) => row.join('|')), gaps: coverage.gaps };
    },
  };
}
