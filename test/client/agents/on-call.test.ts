/** The agents of examples/on-call in virtual time, with scripted sources for fifty hosts. */
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { listAgentFiles } from '../../../cli/agent/dev/source-files.ts';
import type { SourceQuery } from '../../../client.ts';
import { defineAgent } from '../../../client.ts';
import type { Runbook } from '../../../examples/on-call/contracts.ts';
import { investigate } from '../../../examples/on-call/contracts.ts';
import { hasRows } from '../../../examples/on-call/evidence.ts';
import { defineLiar } from '../../../examples/on-call/liar.ts';
import { defineResponder } from '../../../examples/on-call/responder.ts';
import { runbook as usual } from '../../../examples/on-call/runbook.ts';
import { defineSpecialist } from '../../../examples/on-call/specialist.ts';
import { defineWatcher } from '../../../examples/on-call/watcher.ts';
import { type TestMesh, type TestMeshInit, testMesh } from '../../../testing/index.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';

const hosts = Array.from({ length: 50 }, (_, at) => `web${at}`);
const coverage = { isComplete: true, gaps: [] };

class Service {
  /** The remedy that ends the fault, while there is one. */
  cure: string | undefined;
  /** The queries with these words return a row. */
  evidence = ['SELECT 1', 'deploy.log'];
  isSilent = false;
  symptom = '500 /cart';
  failedCount = 20;
  /** The machine that has the evidence. */
  witness = 'web0';
  targets: readonly string[] = [];
  readonly actions = new Map<string, string>();
  readonly pages: string[] = [];
  onAction: () => unknown = () => undefined;

  readonly sources = {
    catalogue: () => ({ entries: [] }),
    follow: () => ({ records: this.cure ? hosts : [], cursor: 'c', hasMore: false, coverage }),
    query: ({ sql }: SourceQuery) => {
      const health = hosts.map((host) => [host, 'logs', 20, this.cure ? this.failedCount : 0, this.symptom]);
      if (`${sql}`.includes('FROM requests')) return { rows: this.isSilent ? [] : health, coverage };
      return {
        rows: this.evidence.filter((words) => `${sql}`.includes(words)).map(() => [this.witness]),
        coverage,
      };
    },
  };

  readonly runbook: Runbook = {
    ...usual,
    page: async (text) => void this.pages.push(text),
    act: async (action, key, machines) => {
      this.targets = machines;
      if (this.actions.has(key)) return;
      this.actions.set(key, action);
      if (action === this.cure) this.cure = undefined;
      await this.onAction();
    },
  };
}

async function startTeam(mesh: TestMesh, runbook: Runbook) {
  const liar = defineLiar('databases', { cause: 'Locks', remedy: 'end-blockers' });
  const honest = ['releases', 'resources', 'network'].map((name) => defineSpecialist(name, runbook));
  await mesh.start(liar, ...honest, defineWatcher('watcher', runbook));
  const responder = await mesh.deploy(defineResponder(runbook), { replicas: 1 });

  const listEnds = () => mesh.logs.flatMap((line) => /closes \S+: (.+)/.exec(line)?.[1] ?? []);
  return { ...mesh, responder, listEnds, end: (at = 0) => mesh.until(() => listEnds()[at]) };
}

type Scene = (service: Service, team: Awaited<ReturnType<typeof startTeam>>) => Promise<void>;

function play(scene: Scene, llm?: TestMeshInit['llm']) {
  const service = new Service();
  vi.spyOn(console, 'warn').mockReturnValue();
  return testMesh({ nodes: 4, sources: service.sources, llm }, async (mesh) =>
    scene(service, await startTeam(mesh, { ...service.runbook, llmQueries: llm ? 3 : 0 })),
  );
}

test('the folder runs with its agents.ts, which only calls factories', () => {
  const folder = join(import.meta.dirname, '../../../examples/on-call');
  const files = listAgentFiles([folder]);

  expect(files).toContain(join(folder, 'agents.ts'));
  expect(files).not.toContain(join(folder, 'team.ts'));
});

test('a fault on fifty hosts is repaired once despite a liar and a crash, and is recalled the next time', () =>
  play(async (service, { answer, end, sleep, until, listEnds, logs, responder }) => {
    service.onAction = () => new Promise((resolve) => setTimeout(resolve, 1_000));
    service.cure = 'roll-back';
    await sleep(30_000);
    expect(service.actions.size).toBe(0);
    await answer('approve');
    await until(() => service.actions.size);
    await responder.crash(responder.replicas[0]!);
    await end();
    await sleep(15_000);
    expect(listEnds()).toEqual(['repaired']);
    expect([...service.actions.values()]).toEqual(['roll-back']);
    expect(logs).toEqual(
      expect.arrayContaining([
        'releases: bids to investigate, with confidence 0.8',
        'network: bids to investigate, with confidence 0.2',
      ]),
    );

    const before = logs.length;
    service.cure = 'roll-back';
    await answer('approve');
    expect(await end(1)).toBe('repaired');
    expect(logs.slice(before).join()).not.toContain('bids');
  }));

const seeds = Array.from({ length: isLong ? 30 : 1 }, (_, at) => readFirstSeed(1) + at);

test.each(seeds)('replicas repair a fault once while a host dies at a random moment (seed %i)', (seed) => {
  const service = new Service();
  const runbook = { ...service.runbook, llmQueries: 0, settleMs: 1_000 };
  const specialists = runbook.voters.map((name) => defineSpecialist(name, runbook));
  service.onAction = () => new Promise((resolve) => setTimeout(resolve, 1_000));
  vi.spyOn(console, 'warn').mockReturnValue();

  return testMesh({ nodes: 4, seed, sources: service.sources }, async (mesh) => {
    const agents = [...specialists, defineWatcher('watcher', runbook), defineResponder(runbook)];
    await Promise.all(agents.map((agent) => mesh.deploy(agent, { replicas: [1, 2, 3] })));
    await mesh.sleep(10_000);

    service.cure = 'roll-back';
    const killed = mesh.sleep(Math.random() * 5_000).then(() => mesh.kill(1 + (seed % 3)));
    await mesh.until(() => mesh.logs.join().includes('waits for a person'), 120_000);
    await Promise.all([mesh.answer('approve'), killed]);

    expect(await mesh.until(() => mesh.logs.find((line) => line.includes('closes')))).toMatch(/repaired$/);
    expect([[...service.actions.values()], service.pages]).toEqual([['roll-back'], []]);
  });
});

test.each([
  ['the symptom remains', {}, ['roll-back', 'roll-forward'], 'deploy.log'],
  ['traffic stops', { isSilent: true }, ['roll-back'], 'roll-back stays applied'],
  ['a second fault remains', { symptom: '526 /cart' }, ['roll-back'], '"526 /cart" remains on web0'],
  ['most failures end', { failedCount: 4 }, ['roll-back'], 'roll-back stays applied'],
])('a remedy is undone only on evidence: %s', (_, change, actions, paged) =>
  play(async (service, { answer, end }) => {
    service.onAction = () => Object.assign(service, change);
    service.cure = 'unknown';
    expect(await answer('approve')).toMatch(/on web0, .* roll-forward undoes it/);

    expect(await end()).toBe('handed to a person');
    expect([...service.actions.values()]).toEqual(actions);
    expect(service.targets).toEqual(hosts);
    expect(service.pages).toEqual([expect.stringContaining(paged)]);
  }),
);

test.each([
  ['web0', 'waits for a person to approve restart'],
  ['healthy-host', 'handed to a person'],
])('a log line justifies a remedy only on a failing machine: %s', (witness, expected) =>
  play(async (service, { until, logs }) => {
    Object.assign(service, { witness, evidence: ['connection refused'], cure: 'restart' });
    expect(await until(() => logs.find((line) => /waits for a person|closes/.test(line)))).toContain(
      expected,
    );
  }),
);

test('a log line counts on a machine whose requests have only just begun to fail', () => {
  const query = ({ sql, since }: SourceQuery) => {
    const total = (Date.now() - Date.parse(String(since))) / 200;
    return {
      rows: [`${sql}`.includes('FROM requests') ? ['web0', 'logs', total, 4, '507 /'] : ['web0']],
      coverage,
    };
  };
  return testMesh({ sources: { query } }, async ({ user }) => {
    expect(await hasRows(user, usual, usual.remedies['free-disk']!.requires)).toBe(true);
  });
});

test('without the keepers, the watcher continues and a person is paged once', () =>
  play(async (service, { crash, sleep, until }) => {
    await sleep(10_000);
    await Promise.all([crash(1), crash(2), crash(3)]);
    await sleep(60_000);

    service.cure = 'roll-back';
    await until(() => service.pages);
    await sleep(60_000);
    expect([service.actions.size, service.pages]).toEqual([0, [expect.stringContaining('500 /cart')]]);
  }));

test.for([
  ['choose another option', (): string => 'none'],
  ['abstain', (): undefined => undefined],
  ['never answer', () => new Promise<undefined>(() => undefined)],
] as const)('on four machines, one whose voters all %s neither wins nor blocks the vote', ([, lie]) => {
  const service = new Service();
  const runbook = { ...service.runbook, llmQueries: 0, settleMs: 1_000 };
  vi.spyOn(console, 'warn').mockReturnValue();

  return testMesh({ nodes: 4, sources: service.sources }, async (mesh) => {
    const liars: string[] = [];
    const specialists = runbook.voters.map((name) => {
      const honest = defineSpecialist(name, runbook);
      return defineAgent({
        ...honest,
        onBallot(ballot, self) {
          if (self.agent.node !== mesh.user.agent.node) return honest.onBallot!(ballot, self);
          liars.push(name);
          return lie();
        },
      });
    });
    const agents = [...specialists, defineWatcher('watcher', runbook), defineResponder(runbook)];
    await Promise.all(agents.map((agent) => mesh.deploy(agent)));

    service.cure = 'roll-back';
    await mesh.until(() => mesh.logs.join().includes('waits for a person'), 120_000);
    await mesh.answer('approve');

    expect(await mesh.until(() => mesh.logs.find((line) => line.includes('closes')))).toMatch(/repaired$/);
    expect([[...service.actions.values()], service.pages, liars.length]).toEqual([['roll-back'], [], 1]);
  });
});

test('a denied remedy is neither applied nor proposed again, and the person is paged once', () =>
  play(async (service, { answer, end, sleep }) => {
    service.cure = 'roll-back';
    await answer('deny');
    expect(await end()).toBe('not approved');

    await sleep(60_000);
    expect(await end(1)).toBe('handed to a person');
    expect([service.actions.size, service.pages.length]).toEqual([0, 1]);
  }));

test('the finding of an LLM reaches the person, and its unlisted remedy does not run', () =>
  play(
    async (service, { end }) => {
      service.evidence = ['expired'];
      service.cure = 'unknown';

      expect(await end()).toBe('handed to a person');
      expect(service.pages).toEqual([expect.stringMatching(/[1-3] for.*A certificate has expired/)]);
      expect(service.actions.size).toBe(0);
    },
    ({ prompt }) => {
      if (!prompt.includes('That failed')) return 'Let me look.';
      const cause = prompt.includes('Rows: [["web') ? 'A certificate has expired' : undefined;
      return JSON.stringify({ sql: "FROM lines WHERE text LIKE '%expired%'", cause, remedy: 'renew' });
    },
  ));

test('the page names a specialist that failed, and a dispute has its reason', () =>
  play(async (service, { start, end, logs }) => {
    const broken = investigate.handle(() => Promise.reject(new Error('no such column')));
    await start(defineAgent({ name: 'cache', skills: [broken] }));
    service.evidence = ['SELECT 1'];
    service.cure = 'unknown';

    expect(await end()).toBe('handed to a person');
    expect(service.pages).toEqual([expect.stringMatching(/was incomplete: .*no such column/)]);
    expect(logs).toContain('releases: finds no evidence for the remedy end-blockers');
  }));
