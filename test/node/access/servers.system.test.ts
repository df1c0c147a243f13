/** A running fleet is tightened with ordinary commands. `web1` and `web2` were trusted keepers, and `web3` joins serve-only. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../../client.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { citeAll, ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const root = mkdtempSync(join(tmpdir(), 'ampmesh-servers-'));
const open = (name: string) => new ServiceMachine(join(root, name));
const office = open('office');
const dana = open('dana');
const web1 = open('web1');
const web2 = open('web2');
const web3 = open('web3');
let llm: ModelServer;
let asDana: RunningAgent;
let payment: Promise<unknown>;
let approval: { id: string; call: string };

const pay = defineSkill({
  name: 'pay',
  description: 'Pays a salary',
  state: { name: 'salaries', initial: { paid: [] } },
});
const payslip = defineSkill({ name: 'payslip', description: 'Prints a payslip' });
const refund = defineSkill({
  name: 'refund',
  description: 'Refunds a fee',
  state: { name: 'refunds' },
  approvers: ['ops'],
});
const waive = defineSkill({ name: 'waive', description: 'Waives a fee', approvers: ['ops'] });
const payer = `import { defineAgent, defineSkill } from 'ampmesh/client';
export const payer = defineAgent({ name: 'payer', skills: [
  defineSkill(${JSON.stringify(pay)}).handle(async (text, self, work) => {
    await self.sources.query({ sql: 'SELECT text FROM lines', owner: 'hrlogs' });
    const { isApproved } = await self.approval('Pay ' + text + '?');
    if (isApproved) work.state.paid.push(text);
    return isApproved ? 'Paid.' : 'Declined.';
  }),
  defineSkill(${JSON.stringify(payslip)}).handle(() => 'from office'),
  ...${JSON.stringify([refund, waive])}.map((one) =>
    defineSkill(one).handle(async (text, self) => String((await self.approval(text)).isApproved))),
] });`;
const countByMachine = [
  'query',
  'SELECT machine, count(*) AS n FROM lines GROUP BY ALL ORDER BY 1',
  '--owner',
  'logs',
];

async function readAddress(machine: ServiceMachine) {
  const url = (await machine.status()).service!.node.httpUrl!;
  return { url, token: readFileSync(join(machine.home, '.ampmesh/node/agent-token'), 'utf8').trim() };
}

async function startOn(machine: ServiceMachine, definition: Parameters<typeof defineAgent>[0]) {
  const { url, token } = await readAddress(machine);
  const connect = async () => ({
    nodes: [{ url: `${url.replace('http', 'ws')}/amp/mesh`, token }],
    key: await createAgentKey(),
  });
  return (await startAgents([defineAgent(definition)], { connect }))[0]!;
}

async function enter(machine: ServiceMachine, link: string, ...flags: string[]): Promise<void> {
  await machine.run('up', link.trim(), ...flags, ...(await ownPortFlags()));
}

async function shareLog(machine: ServiceMachine, folder: string, line: string, ...flags: string[]) {
  machine.write(`${folder}/app.log`, `${new Date().toISOString()} ${line}\n`);
  await machine.run('add', folder, ...(flags.includes('--with') ? [] : ['--open']), ...flags);
}

beforeAll(async () => {
  llm = await startModelServer({ scripts: { citing: citeAll, paid: citeAll } });
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  const link = await office.run('invite', '--trusted', '--uses', '5');
  await enter(web1, link, '--name', 'web1', '--set', 'labels=role=web');
  await enter(web2, link, '--name', 'web2');
  await enter(dana, await office.run('invite', '--person', 'dana'), '--name', 'laptop');
  await office.run('group', 'add', 'ops', 'dana');

  await shareLog(office, 'hrlogs', 'ERROR payroll OSPREY failed request=req-77123', '--with', 'ops');
  await shareLog(office, 'logs', 'INFO HERON opened the door');
  await shareLog(web1, 'logs', 'WARN request=req-77123 met a KESTREL');
  await shareLog(web2, 'logs', 'INFO all is quiet');
  await dana.untilOutput(/office.*web1.*web2/s, ...countByMachine);
}, 400_000);

afterAll(async () => {
  await asDana?.stop(0);
  await Promise.all([office, dana, web1, web2, web3].map((machine) => machine.try('down')));
  await llm.stop();
  rmSync(root, { recursive: true, force: true, maxRetries: 3 });
});

test('doctor suggests the change, and a preview changes nothing', async () => {
  expect((await office.try('doctor')).out).toMatch(/only sources.*web.*--serve-only/s);
  expect(await office.run('access', 'tighten', 'web*', '--serve-only')).toMatch(/role=web.*invite --revoke/s);
  expect(await office.run('mesh', 'members')).not.toContain('serve-only');
});

test('two of three keepers become servers, and queries and stored work stay', async () => {
  office.write('payer.ts', payer);
  await office.run('add', 'payer.ts', '--with', 'ops');
  asDana = await startOn(dana, { name: 'dana' });
  await asDana.graph.claim('The vault code is FALCON');
  payment = asDana
    .call(pay, '91000 EUR to Ines', { key: 'ines', timeoutMs: 900_000 })
    .catch((error) => error);
  await web1.untilOutput(/91000/, 'approvals');
  await web1.untilOutput(/FALCON/, 'graph', 'query', '--space', 'commons');
  [approval] = JSON.parse(await office.run('approvals', '--json'));
  const before = await dana.run(...countByMachine);
  await office.untilOutput(/^(?=.*web1)(?=.*web2)/s, 'queue', 'keepers');

  expect(await office.run('access', 'tighten', 'web*', '--serve-only', '--yes')).toContain('have confirmed');
  await office.untilOutput(/^(?!.*web).*office/s, 'queue', 'keepers');

  expect(await dana.run(...countByMachine)).toBe(before);
  expect(await dana.run('search', '--grep', 'KESTREL', '--on', 'role=web')).toContain('req-77123');
  expect((await web1.try('graph', 'query', '--space', 'commons')).out).not.toContain('FALCON');
});

test('a server neither approves, reads nor deletes stored work', async () => {
  expect(await web1.run('approvals')).not.toContain('91000');
  expect((await web1.try('approvals', 'approve', approval.id)).said).toContain('AMP-1859');
  expect((await web1.try('why', approval.call)).out).not.toMatch(/OSPREY|91000/);

  for (const words of [
    ['queue', 'tasks', '@state.salaries', '--operator'],
    ['queue', 'export', 'salaries', '--operator'],
    ['queue', 'delete', '@state.salaries'],
  ]) {
    expect((await web1.try(...words)).said, words.join(' ')).toContain('AMP-1222');
  }

  await office.run('approvals', 'approve', approval.id);
  expect(await payment).toBe('Paid.');
});

test('an approval names its machine', async () => {
  expect(await office.run('why', approval.call)).toContain('approved by machine office');
});

test('only a skill’s approvers answer, also on a personal machine', async () => {
  const refunded = asDana.call(refund, '12 EUR', { key: 'ines' });
  const [{ id, call }] = JSON.parse(await dana.untilOutput(/12 EUR/, 'approvals', '--json'));

  expect((await office.try('approvals', 'approve', id)).said).toContain('AMP-1862');
  await dana.run('approvals', 'approve', id);
  expect(await refunded).toBe('true');
  expect(await office.run('why', call)).toContain('approved by dana on laptop');
});

test('without a key, an approver answers at the worker’s node with a personal token', async () => {
  const token = await office.run('token', 'create', '--name', 'desk', '--person', 'dana', '--may', 'approve');
  const waived = asDana.call(waive, '7 EUR', { timeoutMs: 120_000 });
  const [{ id }] = JSON.parse(await office.untilOutput(/7 EUR/, 'approvals', '--json'));

  expect((await office.try('approvals', 'approve', id)).said).toContain('AMP-1862');
  const { answer } = JSON.parse(
    await office.run('approvals', 'approve', id, '--token', token.trim(), '--json'),
  );
  expect(answer.approver).toMatchObject({ person: 'dana', machine: 'office' });
  expect(await waived).toBe('true');
});

test('its operator queries its own sources, and no others', async () => {
  const lines = await web1.run('query', 'SELECT text FROM lines');
  expect(lines).toContain('KESTREL');
  expect(lines).not.toMatch(/HERON|quiet/);
  expect(await web1.run('ask', 'What happened to req-77123?')).toContain('KESTREL');
});

test('it gets no call of a skill, and calls no open one', async () => {
  const stamp = defineSkill({ name: 'stamp', description: 'Stamps a form' });
  const clerk = await startOn(office, { name: 'clerk', skills: [stamp.handle(() => 'from office')] });
  const rival = await startOn(web1, { name: 'rival', skills: [payslip.handle(() => 'from web1')] });
  onTestFinished(async () => void (await Promise.all([clerk.stop(0), rival.stop(0)])));

  expect(await asDana.call(stamp, 'form')).toBe('from office');
  await expect(rival.call(stamp, 'form', { timeoutMs: 2_000 })).rejects.toThrow();
  const replies = await Promise.all(Array.from({ length: 12 }, () => asDana.call(payslip, 'Ines')));
  expect(new Set(replies)).toEqual(new Set(['from office']));
});

test('a private clue reaches its logs, and no prompt reaches its model', async () => {
  await office.run('remove', 'payer');
  await web1.run('add', llm.url, '--only', 'citing');
  await web1.untilOutput(/citing/, 'models');

  expect(await dana.run('ask', 'Why has OSPREY failed?')).toContain('KESTREL');
  expect(JSON.stringify(llm.calls)).not.toContain('OSPREY');
});

test('it cannot prompt a shared model', async () => {
  await office.run('add', llm.url, '--only', 'paid');
  await dana.untilOutput(/paid/, 'models');

  async function prompt(machine: ServiceMachine): Promise<boolean> {
    const { url, token } = await readAddress(machine);
    const body = JSON.stringify({ model: 'paid', messages: [{ role: 'user', content: 'Hello' }] });
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    return (await fetch(`${url}/v1/chat/completions`, { method: 'POST', headers, body })).ok;
  }
  expect([await prompt(dana), await prompt(web1)]).toEqual([true, false]);
});

test('an invited server gets neither another machine’s name nor other labels', async () => {
  const link = await office.run('invite', '--serve-only', '--label', 'role=web');
  await enter(web3, link, '--name', 'Office', '--set', 'labels=role=web,role=db');
  await shareLog(web3, 'logs', 'INFO a CUCKOO');

  await dana.untilOutput(/Office-\w{8}/, ...countByMachine, '--on', 'role=web');
  expect(await dana.run('query', 'SELECT text FROM lines', '--on', 'office')).not.toContain('CUCKOO');
  expect((await dana.try(...countByMachine, '--on', 'role=db')).said).toContain('AMP-1502');
  expect((await web3.try('doctor')).out).toContain('role=db');
});

test('--undo makes it a full member again', async () => {
  await office.run('access', 'tighten', 'web1', '--undo', '--yes');
  await web1.untilOutput(/HERON/, 'query', 'SELECT text FROM lines');
  await web1.untilOutput(/FALCON/, 'graph', 'query', '--space', 'commons');
});
