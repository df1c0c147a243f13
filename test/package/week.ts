/** One team's week on the installed package. After each day, the answers, the status and the markers are checked. */

import { execFileSync } from 'node:child_process';
import { appendFileSync, cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../client.ts';
import { startShop } from '../../examples/on-call/practice/shop.ts';
import type { ServiceMachine } from '../harness/service-machine.ts';
import { type Person, startTeam, type Team, teamFacts } from '../harness/team.ts';
import { readDisk } from '../node/access/read-disk.ts';
import { type MockWindow, openMockWindow, untilText } from '../server/assistants/mock-window.ts';
import { pitfall, projectOf } from '../server/assistants/two-machines.ts';
import { isGate } from '../tiers.ts';

const { handbook, payroll } = teamFacts;
/** In the private sources, in a credential of a log and of a lesson, and in Olga's state. None may reach Dana. */
const markers = /91000 euros|zqlog7x|zqlesson7x|zqstate|zqbank/;

const state = { name: 'cases', initial: { notes: [] as string[] } };
const file = defineSkill({ name: 'file', description: 'Files a note', state, audience: ['olga'] });
const writeDesk = (version: number) => `import { defineAgent, defineSkill } from 'ampmesh';
const file = defineSkill(${JSON.stringify(file)});
export const desk = defineAgent({ name: 'desk', skills: [file.handle((text, _, { state }) => 'v${version} note ' + state.notes.push(text))] });`;
const spareAgent = `import { defineAgent } from 'ampmesh/client';
export const spare = defineAgent({ name: 'spare' });`;

export function testWeek(command: string): void {
  const windows: MockWindow[] = [];
  /** Everything that Dana was shown. */
  const replies: string[] = [];
  let team: Team;
  let olga: RunningAgent;

  const fileNote = () => olga.call(file, 'zqstate', { key: 'mara', timeoutMs: 120_000 });
  const log = (text: string) => `${new Date().toISOString()} ${text}\n`;

  async function ask(person: Person, question: string): Promise<string> {
    const { said } = await person.try('ask', question, '--fresh');
    if (person !== team.owner) replies.push(said);
    return said;
  }

  async function endDay(
    machines: readonly ServiceMachine[] = [team.office, team.gpu, team.laptop],
  ): Promise<void> {
    for (const machine of machines) {
      await expect.poll(() => machine.try('status'), { interval: 2_000 }).toMatchObject({ code: 0 });
    }

    replies.push((await team.colleague.try('search', payroll.question)).said);
    expect(markers.exec(replies.join() + readDisk(team.laptop))?.[0]).toBeUndefined();
  }

  beforeAll(async () => {
    team = await startTeam({ command });
    const { httpUrl } = (await team.office.status()).service!.node;
    const nodes = [{ url: `${httpUrl!.replace('http', 'ws')}/amp/mesh`, token: team.owner.token }];
    const connect = async () => ({ nodes, key: await createAgentKey() });
    olga = (await startAgents([defineAgent({ name: 'olga' })], { connect }))[0]!;
  }, 600_000);

  afterAll(async () => {
    await Promise.all([olga?.stop(0), ...windows.map((window) => window.close())]);
    await team?.stop();
  });

  test('Monday: each person gets answers from their folders, through the shared model', async () => {
    const { owner, colleague, guest, llm, gpu } = team;
    gpu.write('logs/shop.log', log('INFO started') + log('INFO listening on port 8080') + log('INFO ready'));
    await gpu.run('add', 'logs', '--open');

    expect(await ask(owner, payroll.question)).toContain(payroll.text);
    expect(JSON.stringify(llm.calls)).toContain(payroll.text);
    expect(await ask(colleague, handbook.question)).toContain(handbook.text);
    expect(await guest.run('search', handbook.question)).toContain(handbook.text);
    replies.push((await guest.try('search', payroll.question)).said);
    await endDay();
  });

  test('Tuesday: an agent with state runs on two machines', async () => {
    const { office, colleague } = team;
    office.write('desk/agents.ts', writeDesk(1));
    office.write('desk/spare.ts', spareAgent);
    await office.run('deploy', 'allow');
    await office.run('deploy', 'desk', '--replicas', '2', '--trial', '1s');

    expect([await fileNote(), await fileNote()]).toEqual(['v1 note 1', 'v1 note 2']);
    expect(await colleague.run('ask', '--agent', 'counter', 'one two three')).toMatch(/^3\b/);
    await endDay();
  });

  test('Wednesday: one assistant’s lesson reaches the other, and leads a question to a log and the handbook', async () => {
    const { office, laptop, gpu, colleague, llm } = team;
    for (const machine of [office, laptop]) {
      machine.write('shop/README.md', 'A shop.\n');
      execFileSync('git', ['init', '--quiet'], { cwd: projectOf(machine) });
      await machine.run('mcp', 'install', 'claude', '--share', 'lessons,graph', '--yes');
      windows.push(await openMockWindow(machine));
    }
    appendFileSync(
      join(gpu.home, 'logs/shop.log'),
      log('ERROR job inv-58213 read the clock of 10.4.0.17 password=zqlog7x'),
    );
    office.write('handbook/hosts.md', '10.4.0.17 stands in Lisbon.\n');

    const fix = 'It began with job inv-58213. Sign in with password=zqlesson7x to see it.';
    await windows[0]!.call('add_lesson', { problem: pitfall.lesson.problem, fix });
    replies.push(await untilText('inv-58213', () => windows[1]!.call('recall', { query: pitfall.error })));

    await colleague.untilOutput(/Lisbon/, 'search', '10.4.0.17');
    await ask(colleague, 'Why does the invoice due date differ from the ledger date?');
    expect(JSON.stringify(llm.calls.at(-1))).toMatch(/^(?=.*It began with)(?=.*read the clock)(?=.*Lisbon)/);
    await endDay();
  });

  test('Wednesday afternoon: a query and a chain include a restricted log only for its audience', async () => {
    const { office, gpu, owner, colleague } = team;
    office.write('handbook/refunds.md', 'Refunds are late since batch ref-77310.\n');
    gpu.write('bank/bank.log', log('INFO ready') + log('ERROR ref-77310 refused for account acct-zqbank41'));
    office.write('accounts/closed.md', 'The account acct-zqbank41 was closed by the auditor.\n');
    await gpu.run('add', 'bank', '--with', 'olga');
    await office.run('add', 'accounts', '--with', 'olga');

    const question = 'Why are refunds late?';
    await owner.untilOutput(/closed by the auditor/, 'ask', question, '--fresh');
    expect(await ask(colleague, question)).toMatch(/^(?=.*ref-77310)(?!.*auditor)/s);

    const sql = "SELECT count(*) AS n FROM lines WHERE text LIKE '%ERROR%'";
    const countErrors = async (person: Person) =>
      JSON.parse(await person.run('query', sql, '--merge', 'SELECT sum(n) FROM parts', '--json')).rows;
    expect([await countErrors(owner), await countErrors(colleague)]).toEqual([[[2]], [[1]]]);
    await endDay();
  });

  test.skipIf(isGate)(
    'Wednesday night: agents roll back a bad release once, after an approval',
    async () => {
      const { office, gpu } = team;
      const shop = await startShop(join(gpu.home, 'web'));
      onTestFinished(shop.stop);
      await gpu.run('add', 'web', '--open');

      cpSync(join(command, '../../examples/on-call'), join(office.home, 'on-call'), { recursive: true });
      const runbook = readFileSync(join(office.home, 'on-call/runbook.ts'), 'utf8');
      office.write('on-call/runbook.ts', runbook.replace('role=web', 'gpu'));
      office.env.OPS_URL = shop.url;
      await office.run('deploy', 'on-call', '--env', 'OPS_URL', '--trial', '1s');

      shop.deployBadRelease();
      const [{ id }] = JSON.parse(
        await office.untilOutput(/roll-back.*A release went out/, 'approvals', '--json'),
      );
      expect(await shop.visit()).toBe(500);
      await office.run('approvals', 'approve', id);
      await office.untilOutput(/repaired/, 'logs', 'on-call');
      expect(await shop.visit()).toBe(200);
      expect(shop.listActions().filter((action) => action !== 'page')).toEqual(['roll-back']);

      await office.run('deploy', 'remove', 'on-call');
      await gpu.run('remove', 'web');
      await endDay();
    },
    600_000,
  );

  test('Thursday: the upgraded agent keeps its state, and a dropped one is named', async () => {
    team.office.write('desk/agents.ts', writeDesk(2));
    rmSync(join(team.office.home, 'desk/spare.ts'));
    expect(await team.office.try('deploy', 'desk', '--trial', '1s')).toMatchObject({
      code: 0,
      said: expect.stringContaining('no longer starts spare.ts'),
    });

    expect(await fileNote()).toBe('v2 note 3');
    await endDay();
  });

  test('Friday: a machine is lost, is named as missing, and returns from its backup', async () => {
    const { gpu, owner, colleague } = team;
    await gpu.run('down');
    await gpu.run('backup', 'friday');
    rmSync(join(gpu.home, '.ampmesh'), { recursive: true });
    expect(await ask(colleague, handbook.question)).toMatch(/^(?=.*28 days)(?=.*logs)/s);
    await endDay([]);

    await gpu.run('restore', 'friday');
    await gpu.run('up', '--detach');
    expect(await fileNote()).toBe('v2 note 4');
    replies.push(await colleague.untilOutput(/read the clock/, 'search', 'inv-58213'));
    await endDay();
    expect(await ask(owner, payroll.question)).toContain(payroll.text);
  });

  test('Saturday: a removed person gets nothing new, and the others work on', async () => {
    const { office, gpu, laptop, owner, colleague } = team;
    await office.run('people', 'remove', 'dana');
    office.write('handbook/doors.md', 'The front door opens with the word marzipan.\n');
    await owner.untilOutput(/marzipan/, 'search', 'front door');

    for (const shell of [colleague, laptop]) {
      expect((await shell.try('search', 'front door')).said).not.toContain('marzipan');
    }
    expect(await fileNote()).toBe('v2 note 5');
    await endDay([office, gpu]);
  });
}
