/** `onRecord` in virtual time. The scripted cursor is as large as that of several hundred machines. */
import { expect, test, vi } from 'vitest';
import { defineAgent, type RecordBatch, type RecordFollower } from '../../../client.ts';
import type { FollowRequest } from '../../../protocol/sources/index.ts';
import { testMesh } from '../../../testing/index.ts';

function scriptLog() {
  const log = { count: 0, gaps: [] as RecordBatch['gaps'], follow };
  vi.spyOn(console, 'warn').mockReturnValue();

  function follow({ cursor }: FollowRequest = {}) {
    const from = cursor === undefined ? log.count : Number(cursor);
    const to = Math.min(log.count, from + 500);
    const { gaps } = log;
    log.gaps = gaps.filter(({ severity }) => severity !== 'cut');

    const records = Array.from({ length: to - from }, (_, at) => ({ text: `${from + at}` }));
    return { records, cursor: `${to}`.padEnd(100_000), hasMore: to < log.count, coverage: { gaps } };
  }
  return log;
}

const watch = (handle: RecordFollower['handle']) =>
  defineAgent({ name: 'watcher', onRecord: { all: { handle } } });

test('replicas get each record once through an upgrade, and miss none if a host dies during a batch', () => {
  const log = scriptLog();
  const seen: number[] = [];
  let busy: string | undefined;
  const watcher = watch(async ({ records }, self) => {
    busy = self.did;
    await self.sleep(700);
    seen.push(...records.map(({ text }) => Number(text)));
    busy = undefined;
  });

  return testMesh({ sources: { follow: log.follow } }, async ({ deploy, sleep, until, kill }) => {
    const deployment = await deploy(watcher);
    await sleep(20_000);
    log.count = 6_000;
    await deployment.upgrade(watcher);
    await until(() => seen.length >= log.count);
    expect(seen).toEqual([...Array(6_000).keys()]);

    log.count = 10_000;
    await until(() => busy);
    await kill(deployment.replicas.findIndex(({ did }) => did === busy));
    await until(() => seen.includes(9_999));
    expect(new Set(seen).size).toBe(10_000);

    await sleep(40_000);
    log.count += 1;
    await until(() => seen.includes(10_000));
  });
});

test('each outage and each loss is reported once', () => {
  const log = scriptLog();
  const seen: string[] = [];
  const gap = { machine: 'web1', source: 'logs', text: 'Scripted.' };

  return testMesh({ nodes: 1, sources: { follow: log.follow } }, async ({ start, sleep }) => {
    await start(watch(({ gaps }) => seen.push(...gaps.map(({ severity }) => severity))));
    for (const severity of ['failed', 'masked', 'failed', 'cut', 'cut'] as const) {
      log.gaps = [{ ...gap, severity }];
      await sleep(15_000);
    }
    expect(seen).toEqual(['failed', 'failed', 'cut', 'cut']);
  });
});

test.each([() => 1, { text: 'ERROR' }, { all: { text: 'ERROR' } }, { all: { regex: 'E', handle: () => 1 } }])(
  'a wrong follower is refused: %o',
  (onRecord) =>
    expect(() => defineAgent({ name: 'watcher', onRecord: onRecord as never })).toThrow('AMP-1502'),
);
