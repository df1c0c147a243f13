import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { JobResult, Space } from '../../../client.ts';
import { leaseMs } from '../../../protocol/job/coordination.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import { coordinate, holderOf } from '../../../protocol/job/roles.ts';
import { bin } from '../../../test/harness/command.ts';
import { isLong } from '../../../test/tiers.ts';
import { teams } from '../../agents/catalog.ts';
import { experts } from '../../agents/saas/index.ts';
import { decodeContribution } from '../../agents/wire.ts';
import type { OutputFile } from '../../agents/work/index.ts';
import { horrors } from './horrors.ts';
import { startMesh, type TestMesh } from './mesh.ts';
import { runApp } from './run-app.ts';
import { acceptApp } from './saas-acceptance.ts';

/** Ends a job that hangs before the test times out, so that the result shows what is missing. */
const deadlineMs = 150_000;
const run = promisify(execFile);
const kindOf = (content: unknown): string => String((content as { kind?: string }).kind);

async function filesOf(mesh: TestMesh, result: JobResult, kind: string): Promise<readonly OutputFile[]> {
  const made = result.contributions.findLast((contribution) => kindOf(contribution.content) === kind);
  if (made === undefined) throw new Error(`nobody contributed ${kind}`);
  return (await decodeContribution(made, { read: (file) => mesh.asker.blobs.get(file) }, true)).files;
}

describe('data jobs on three nodes', () => {
  let mesh: TestMesh;
  beforeAll(async () => {
    mesh = await startMesh({ nodes: 3, agents: teams.data, pace: 0 });
  });
  afterAll(() => mesh.stop());

  test('a question about a table ends in one report that many agents made, with a doubt answered', async () => {
    const bytes = new Uint8Array(readFileSync(join(import.meta.dirname, '../../../examples/data/sales.csv')));
    const result = await mesh.ask(
      'what stands out in this data?',
      [{ name: 'sales.csv', mediaType: 'text/csv', bytes }],
      { deadlineMs },
    );
    expect(result.end).toBe('complete');
    expect(result.deliverable?.authorName).toBe('report-writer');
    expect(
      new Set(result.contributions.map((contribution) => contribution.author)).size,
    ).toBeGreaterThanOrEqual(8);
    expect(result.offers.map((offer) => offer.name)).not.toContain('translator');
    expect(result.view.concerns.every((concern) => !concern.isOpen)).toBe(true);
    expect(
      result.contributions.find((contribution) => kindOf(contribution.content) === 'statistics')?.type,
    ).toBe('revise');
    const files = await filesOf(mesh, result, 'report');
    const report = new TextDecoder().decode(files.find((file) => file.name === 'sales-report.md')!.bytes);
    expect(report).toContain('277 in row 702');
    expect(report).toContain('2024-11 stands apart');
    expect(report).toContain('without the flagged rows');
    expect(files.filter((file) => file.name.endsWith('.svg')).length).toBeGreaterThanOrEqual(4);
  });

  test('tables that nobody prepared pass through the mesh as well, in several jobs at the same time', async () => {
    const names = [
      'byte order mark and CRLF',
      'semicolons and decimal commas',
      'quoted line breaks, quotes and delimiters',
      'missing values in five spellings',
      'one column',
      'no rows',
    ].slice(0, isLong ? undefined : 2);
    const results = await Promise.all(
      names.map((name) => {
        const { bytes } = horrors.find((horror) => horror.name === name)!;
        return mesh.ask(
          'what stands out in this data?',
          [{ name: 'any.csv', mediaType: 'text/csv', bytes }],
          {
            deadlineMs,
          },
        );
      }),
    );
    results.forEach((result, at) => {
      expect(result.end, names[at]).toBe('complete');
      expect(result.deliverable?.authorName, names[at]).toBe('report-writer');
      expect(
        new Set(result.contributions.map((contribution) => contribution.author)).size,
        names[at],
      ).toBeGreaterThanOrEqual(8);
    });
  });
});

describe('apps on five nodes', () => {
  let mesh: TestMesh;
  beforeAll(async () => {
    mesh = await startMesh({
      nodes: 5,
      agents: teams.saas,
      pace: 0.05,
      inputTimeoutMs: 1_000,
    });
  });
  afterAll(() => mesh.stop());

  test('six build an app together that passes the acceptance test; nobody assigned anything', async () => {
    const result = await mesh.ask('Build me a SaaS app for task management', [], { deadlineMs });
    expect(result.end).toBe('complete');
    expect(result.offers.map((offer) => offer.name).sort()).toEqual([
      'architect',
      'backend',
      'database',
      'deployment',
      'frontend',
      'security',
    ]);
    const revised = result.contributions.find((contribution) => kindOf(contribution.content) === 'backend')!;
    expect(revised.type).toBe('revise');
    expect(result.view.concerns.some((concern) => concern.closedBy === revised.id)).toBe(true);
    const app = await runApp(await filesOf(mesh, result, 'deployment'));
    try {
      const checks = await acceptApp(app.url, {
        paths: ['tasks', 'projects'],
        page: true,
        restart: () => app.restart(),
      });
      expect(checks.filter((check) => !check.ok)).toEqual([]);
    } finally {
      await app.stop();
    }
  });

  // `saas.test.ts` covers this case and the next without a mesh.
  test.runIf(isLong)('a newcomer that joins while they work contributes to the app', async () => {
    let joined: Promise<unknown> | undefined;
    const result = await mesh.ask('Build me a SaaS app for task management', [], {
      deadlineMs,
      quietMs: 4_000,
      onSpace: () => {
        joined = mesh.join('api-description', { pace: 0.04 });
      },
    });
    await joined;
    mesh.leave('api-description');
    expect(result.contributions.map((contribution) => kindOf(contribution.content))).toContain(
      'api-description',
    );
    expect((await filesOf(mesh, result, 'deployment')).map((file) => file.name)).toContain('openapi.json');
  });

  test.runIf(isLong)(
    'without the frontend the mesh says what is missing, and the API-only app works',
    async () => {
      mesh.leave('frontend');
      const result = await mesh.ask('Build me a SaaS app for task management', [], { deadlineMs });
      expect(result.end).toBe('incomplete');
      expect(result.unmet.map((unmet) => unmet.id)).toEqual(['frontend']);
      const app = await runApp(await filesOf(mesh, result, 'deployment'));
      try {
        const checks = await acceptApp(app.url, { paths: ['tasks'], page: false });
        expect(checks.filter((check) => !check.ok)).toEqual([]);
      } finally {
        await app.stop();
      }
    },
  );

  /** The long tier also removes each of the six experts. */
  const removed = ['coordinator', ...(isLong ? experts.map((expert) => expert.name) : [])];

  test('if any member is disconnected mid-job, the job delivers or names what is missing', async () => {
    for (const who of removed) {
      await mesh.joinMissing(teams.saas);
      const { result, gone, kind, coordinators } = await runWithout(mesh, who);
      const unmet = result.unmet.map((unmet) => unmet.id);
      console.log(
        `without ${who}${who === gone ? '' : ` (${gone})`}: ${result.end} in ${(result.durationMs / 1000).toFixed(1)} s, missing ${unmet.join(', ') || 'nothing'}, coordinated by ${coordinators.join(', then ')}`,
      );
      // The missing part is reported well before the deadline.
      expect(result.end, who).not.toBe('deadline');
      if (result.end === 'complete') expect(unmet).toEqual([]);
      else expect(unmet, who).toContain(kind);
      // Its lease ends by itself, and the next in context takes it.
      if (who === 'coordinator') expect(coordinators.at(-1)).not.toBe(gone);
      if (unmet.includes('deployment') || unmet.includes('database') || unmet.includes('backend')) continue;
      const app = await runApp(await filesOf(mesh, result, 'deployment'));
      const checks = await acceptApp(app.url, { paths: ['tasks'], page: !unmet.includes('frontend') });
      await app.stop();
      const allowed = unmet.includes('security') ? ['password guessing is stopped by a rate limit'] : [];
      expect(
        checks.filter((check) => !check.ok && !allowed.includes(check.name)),
        who,
      ).toEqual([]);
    }
  }, 400_000);

  test("the event log tells each agent's share: several do the work, nobody awards any", async () => {
    const job = finished.at(-1)!;
    const { agentUrl, token } = mesh.nodes[0]!;
    const { stdout } = await run(process.execPath, [
      bin,
      ...['events', '--job', job.id, '--shares', '--json', '--node', agentUrl, '--token', token],
    ]);
    const shares = JSON.parse(stdout) as { name: string; messages: number; awards: number; share: number }[];
    console.log(shares.map((share) => `${share.name} ${(share.share * 100).toFixed(0)} %`).join(', '));
    expect(shares.every((share) => share.awards === 0)).toBe(true);
    expect(shares.length).toBeGreaterThanOrEqual(6);
    expect(Math.max(...shares.map((share) => share.share))).toBeLessThan(0.6);
  });
});

/** Jobs that ran, oldest first. */
const finished: JobResult[] = [];

/** Runs the job and disconnects one working agent: the named one, or the coordinator. */
async function runWithout(mesh: TestMesh, who: string) {
  let gone = '';
  const watch = (space: Space): void => {
    const stop = space.onChange(() => {
      const view = space.view();
      const name = who === 'coordinator' ? nameOfHolder(mesh, view) : who;
      const kind = experts.find((expert) => expert.name === name)?.kind;
      const isAtWork =
        who === 'coordinator'
          ? name !== undefined && view.contributions.length >= 3
          : view.intentions.some((intention) => intention.about.includes(kind!));
      if (gone !== '' || !isAtWork) return;
      gone = name!;
      stop();
      mesh.leave(gone);
    });
  };
  const result = await mesh.ask(`Build me a SaaS app for task management`, [], {
    deadlineMs,
    isPrivate: true,
    // Longer than the lease of an unresponsive coordinator.
    ...(who === 'coordinator' ? { quietMs: leaseMs + 1_500 } : {}),
    onSpace: watch,
  });
  finished.push(result);
  const coordinators = result.view.intentions
    .filter((intention) => intention.about.includes(coordinate))
    .map((intention) => result.names.get(intention.agent) ?? intention.agent);
  return {
    result,
    gone,
    kind: experts.find((expert) => expert.name === gone)?.kind,
    coordinators: coordinators.filter((name, at) => name !== coordinators[at - 1]),
  };
}

function nameOfHolder(mesh: TestMesh, view: JobView): string | undefined {
  const holder = holderOf(view, coordinate, Date.now());
  return experts.map((expert) => expert.name).find((name) => mesh.didOf(name) === holder);
}
