/** Three hosts with the same log on real nodes, and a laptop with the repository. Two hosts have a bad release. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { createShareKind } from '../../../apps/launch/folder/share-kind.ts';
import { connectSources } from '../../../apps/sources/client/index.ts';
import type { Knowledge } from '../../../apps/sources/folder/serve-folder.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { writeFiles } from '../../apps/documents/owners.ts';
import { startSourceMesh } from '../../apps/sources/source-mesh.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

export const awkwardLine =
  '=HYPERLINK("x") <img src=x onerror=alert(1)> \u001b]0;title\u0007 it\'s 100% text';

function writeLog(host: number, startMs: number): string {
  const line = (second: number, text: string) =>
    `${new Date(startMs + 1_000 * second).toISOString()} ${text}\n`;
  const lines = Array.from({ length: 700 }, (_, at) =>
    line(10 * at, `INFO request=req-${host}${10_000 + at} path=/cart status=200`),
  );
  if (host === 1) return lines.join('') + line(7_000, `WARN note|${awkwardLine}`);

  const failures = Array.from({ length: 90 }, (_, at) =>
    line(
      4_000 + host + 2 * at,
      `ERROR request=req-${host}${50_000 + at} release=rel-4418 status=500 TypeError in basket.js:2`,
    ),
  );
  return [...lines, ...failures].sort().join('');
}

export async function startRealFleet() {
  const nodes = nodesInProcess({ openIntegrations });
  const laptop = await nodes.start({ name: 'laptop' });
  for (const name of ['web1', 'web2', 'web3']) {
    await nodes.start({ name, labels: ['role=web'], operators: [laptop.did] });
  }
  const world = await startSourceMesh(nodes);

  const share = (
    place: number,
    name: string,
    files: Record<string, string>,
    more: Partial<Knowledge> = {},
  ) => {
    const folder = writeFiles(world.folderOf(`${name}-${place}`), files);
    return world.host(
      createShareKind(name, {
        folder,
        share: 'passages',
        include: [place === 0 ? 'history' : 'logs', 'queries'],
        ...more,
      }),
      place,
    );
  };
  const startMs = Date.now() - 7_200_000;
  for (const host of [1, 2, 3]) await share(host, 'log', { 'app.log': writeLog(host, startMs) });

  for (const [message, sum] of Object.entries({
    'Add the basket': 'basket.sum',
    'Release rel-4418: use prices': 'basket.prices.sum',
  })) {
    const cwd = writeFiles(world.folderOf('shop-0'), {
      'basket.js': `export function basketTotal(basket) {\n  return ${sum};\n}\n`,
    });
    for (const words of [['init'], ['add', '.'], ['commit', '-m', message]]) {
      execFileSync('git', ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.com', ...words], {
        cwd,
        stdio: 'pipe',
      });
    }
  }
  await share(0, 'shop', {
    'runbook.md': 'To roll back a release, run the deploy job with the previous tag.',
  });
  await until(() => laptop.peer.roster.entries.size === 4);

  return {
    ...world,
    laptop,
    share,
    sources: connectSources(world.asker),
    logOf: (host: number) => join(world.folderOf(`log-${host}`), 'app.log'),
  };
}
