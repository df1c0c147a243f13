/** One table of verdicts, through every interface. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { startSourceMesh, time } from '../../apps/sources/source-mesh.ts';
import { ampmesh, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { interfaces } from './ask-interfaces.ts';

const world = useIntegrationMesh();
const log = `${time(0)} INFO started\n${time(5)} ERROR req-7f3a91 TypeError in totals\n${time(9)} WARN printer tray empty\n`;
const known = 'What happened to req-7f3a91?';

test('every interface gives the same verdict, and exit codes depend only on the work', async () => {
  const { share, folderOf, asker, ask } = await startSourceMesh({
    ...world.mesh,
    stop: async () => undefined,
  });
  world.carryJobs();
  await share('office', { 'app.log': log, 'spa.md': 'The sauna closes at eight.' });
  const shop = await share('shop', { 'shop.log': `${time(1)} INFO opened\n` });
  const damaged = join(folderOf('office'), 'app.log.1.gz');
  const runAsk = (...words: string[]) => world.launch([...ampmesh, 'ask', ...words]).ended;
  const namesDamage = async () => (await ask(known)).text.includes('app.log.1.gz');

  async function damageLog(): Promise<void> {
    writeFileSync(damaged, gzipSync(`${time(-60)} INFO stopped\n`.repeat(50)).subarray(0, -12));
    await until(namesDamage);
  }

  async function stopShop(): Promise<void> {
    rmSync(damaged);
    await shop.close();
    await until(
      async () => (await asker.listAgents([shop.did]))[0]?.isOnline === false && !(await namesDamage()),
    );
  }

  const table = [
    { query: known, outcome: 'answered', lacks: [], words: 'Complete' },
    {
      query: 'Who repaired the printer in Lisbon?',
      outcome: 'partial',
      lacks: ['weak-match'],
      words: 'Only weak matches',
    },
    {
      prepare: damageLog,
      query: known,
      outcome: 'partial',
      lacks: ['unread'],
      words: 'Answered without some data',
    },
    {
      prepare: stopShop,
      query: known,
      outcome: 'partial',
      lacks: ['unanswered'],
      words: 'Answered without some sources',
    },
  ];

  for (const { prepare, query, words, ...expected } of table) {
    await prepare?.();
    expect(await runAsk(query)).toMatchObject({ code: 0, stderr: expect.stringContaining(`${words} after`) });

    // Equal questions would share one job.
    const replies = Object.entries(interfaces).map(async ([name, askThrough], at) => ({
      name,
      ...(await askThrough(world, { query: query + '?'.repeat(at) })),
    }));
    for (const { name, verdict, end, text } of await Promise.all(replies)) {
      expect(verdict, `${words} in ${name}: ${text}`).toMatchObject(expected);
      expect(text).not.toContain('Nothing relevant');
      // The others also have an exit code, a finish reason or a task state.
      if (name !== 'chat' && name !== 'mcp') expect(end, name).toBe('answered');
    }
  }

  const selected = await runAsk(known, '--on', '*', '--json');
  expect(selected.code).toBe(1);
  expect(JSON.parse(selected.stdout)).toMatchObject({
    end: 'incomplete',
    outcome: 'partial',
    lacks: ['unanswered'],
  });

  const chat = world.launch([...ampmesh, 'chat']);
  chat.child.stdin.end(`${known}\n`);
  expect(await chat.ended).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('without some sources'),
  });
});
