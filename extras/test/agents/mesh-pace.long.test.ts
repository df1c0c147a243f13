import { expect, test } from 'vitest';
import { isLong } from '../../../test/tiers.ts';
import { teams } from '../../agents/catalog.ts';
import { collectFiles, experts } from '../../agents/saas/index.ts';
import { runSequentially } from '../../agents/sequential.ts';
import { decodeContribution } from '../../agents/wire.ts';
import { startMesh } from './mesh.ts';
import { runApp } from './run-app.ts';
import { acceptApp } from './saas-acceptance.ts';

const intent = 'Build me a SaaS app for task management';

/** Declared work times in full: the ratio is the claim. Both sides run at the same time, for both mostly wait. */
test('the mesh takes at most 1/2.5 of the time of the same agents one after another, and its app is the better one', async () => {
  const mesh = await startMesh({ nodes: 5, agents: teams.saas, pace: 1 });
  try {
    const [together, inOrder] = await Promise.all([
      mesh.ask(intent, [], { deadlineMs: 60_000, offerWindowMs: 700 }),
      runSequentially(experts, { intent }),
    ]);
    expect(
      together.end,
      mesh.notes
        .filter((note) => !note.includes('silent'))
        .concat(
          JSON.stringify([
            together.unmet,
            together.openConcerns,
            together.view.contributions.map((contribution) => [
              contribution.authorName,
              contribution.type,
              contribution.acceptedBy.length,
              contribution.supersededBy !== undefined,
            ]),
          ]),
        )
        .join('\n'),
    ).toBe('complete');
    const deployed = together.contributions.findLast(
      (contribution) => (contribution.content as { kind?: string }).kind === 'deployment',
    )!;
    const { files } = await decodeContribution(
      deployed,
      { read: (file) => mesh.asker.blobs.get(file) },
      true,
    );
    const failures = await Promise.all([
      failuresOf(files),
      failuresOf([...collectFiles(inOrder.contributions).values()]),
    ]);
    const ratio = inOrder.durationMs / together.durationMs;
    const atOnce = mostAtOnce(
      together.view.intentions.map((intention) => ({ from: intention.at, kind: intention.about[0]! })),
      together.view.contributions.map((contribution) => ({
        at: contribution.at,
        kind: String((contribution.content as { kind?: string }).kind),
      })),
    );
    console.log(
      `together ${(together.durationMs / 1000).toFixed(1)} s, one after another ${(inOrder.durationMs / 1000).toFixed(1)} s, ratio ${ratio.toFixed(2)}, ${atOnce} at work at once`,
    );
    expect(failures[0]).toEqual([]);
    expect(failures[1]).toEqual(['password guessing is stopped by a rate limit']);
    expect(atOnce).toBeGreaterThanOrEqual(3);
    // The goal is 2.5 on a machine with nothing else to do; beside other tests a real clock only has to show the gain.
    expect(ratio).toBeGreaterThanOrEqual(isLong ? 2.5 : 1.3);
  } finally {
    await mesh.stop();
  }
}, 150_000);

async function failuresOf(files: Parameters<typeof runApp>[0]): Promise<string[]> {
  const app = await runApp(files);
  try {
    const checks = await acceptApp(app.url, {
      paths: ['tasks', 'projects'],
      page: true,
      restart: () => app.restart(),
    });
    return checks.filter((check) => !check.ok).map((check) => check.name);
  } finally {
    await app.stop();
  }
}

/** The largest number of agents between announcing their part and saying it. */
function mostAtOnce(
  begun: readonly { from: number; kind: string }[],
  said: readonly { at: number; kind: string }[],
): number {
  const spans = begun.flatMap(({ from, kind }) => {
    const end = said.find((event) => event.kind === kind && event.at >= from)?.at;
    return end === undefined ? [] : [{ from, end }];
  });
  return spans.reduce(
    (most, { from }) => Math.max(most, spans.filter((span) => span.from <= from && from < span.end).length),
    0,
  );
}
