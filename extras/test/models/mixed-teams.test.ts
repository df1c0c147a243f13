/** The two example jobs, with agents from files beside the offline ones. They run in the long tier. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { composeAnswer } from '../../../client.ts';
import { isLongRun, openWorkshop } from '../../../test/apps/llm/workshop.ts';
import { teams } from '../../agents/catalog.ts';
import { decodeContribution } from '../../agents/wire.ts';
import type { GivenFile } from '../../agents/work/index.ts';
import { startMesh } from '../agents/mesh.ts';
import { runApp } from '../agents/run-app.ts';
import { acceptApp } from '../agents/saas-acceptance.ts';

const limit = { timeout: 280_000 };

/** The lead's answer must build on the parts of the agents named `after`. */
async function askMixedTeam(
  offline: readonly string[],
  thinking: readonly { name: string; can: string; requires: string; after: string }[],
  query: string,
  files: readonly GivenFile[] = [],
) {
  const shop = await openWorkshop([{}]);
  const mesh = await startMesh({ nodes: 3, agents: offline, offerWindowMs: 5_000 });
  onTestFinished(() => shop.stop().then(mesh.stop));
  for (const [at, { name, can, requires }] of thinking.entries()) {
    await shop.start(
      name,
      { can, requires, model: shop.model('plausible') },
      { nodes: [mesh.nodes[at + 1]!] },
    );
  }
  // On a busy machine an author may need that long to follow a revision of what it built on.
  const result = await mesh.ask(query, files, { deadlineMs: 200_000, quietMs: 15_000 });
  const authors = new Set(result.contributions.map((contribution) => contribution.authorName));
  console.log(`${result.end}: ${[...authors].join(', ')}; ${shop.server.calls.length} calls`);
  expect(result.end).toBe('complete');
  const { text } = composeAnswer(result);
  const answer = result.contributions.find((contribution) => contribution.meets.includes('team-answer'))!;
  const used = result.view.contributions.filter((contribution) =>
    answer.references.includes(contribution.id),
  );
  for (const { after } of thinking) {
    expect(used.map((contribution) => contribution.authorName)).toContain(after);
  }
  return { mesh, result, text };
}

test.runIf(isLongRun)('the data job', limit, async () => {
  const bytes = new Uint8Array(readFileSync(new URL('../../../examples/data/sales.csv', import.meta.url)));
  const thinking = [
    {
      name: 'explainer',
      can: 'Explains what stands out in data',
      requires: 'anomalies and unusual values',
      after: 'outliers',
    },
    {
      name: 'adviser',
      can: 'Advises what to do about findings in data',
      requires: 'trends over time',
      after: 'trends',
    },
  ];
  const { text } = await askMixedTeam(teams.data, thinking, 'what stands out in this data?', [
    { name: 'sales.csv', mediaType: 'text/csv', bytes },
  ]);
  expect(text).toContain('277 in row 702');
});

test.runIf(isLongRun)('the SaaS job, whose app runs', limit, async () => {
  const thinking = [
    {
      name: 'manual',
      can: 'Writes the manual of a SaaS app',
      requires: 'the web frontend',
      after: 'frontend',
    },
    {
      name: 'privacy',
      can: 'Writes the privacy notice of a SaaS app',
      requires: 'database tables',
      after: 'database',
    },
  ];
  const { mesh, result, text } = await askMixedTeam(
    teams.saas,
    thinking,
    'Build me a SaaS app for task management',
  );
  expect(text).toContain('Sources: [1]');
  const made = result.contributions.findLast((contribution) => contribution.authorName === 'deployment')!;
  const app = await runApp(
    (await decodeContribution(made, { read: (file) => mesh.asker.blobs.get(file) }, true)).files,
  );
  onTestFinished(() => app.stop());
  expect(
    (await acceptApp(app.url, { paths: ['tasks', 'projects'], page: true })).filter((check) => !check.ok),
  ).toEqual([]);
});
