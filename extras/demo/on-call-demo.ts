/** `ampmesh demo on-call`: the question of `demo incident`, an exact query, and then the agents of examples/on-call at work. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { createAgentKey } from '../../client/connection/index.ts';
import { type RunningAgent, startAgents } from '../../client/define/index.ts';
import { defineLiar } from '../../examples/on-call/liar.ts';
import { startShop } from '../../examples/on-call/practice/shop.ts';
import { defineResponder } from '../../examples/on-call/responder.ts';
import { runbook as usualRunbook } from '../../examples/on-call/runbook.ts';
import { defineSpecialist } from '../../examples/on-call/specialist.ts';
import { defineWatcher } from '../../examples/on-call/watcher.ts';
import { accessOf, type NodeAccess } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/printable.ts';
import type { DemoInit } from './demo-team.ts';
import { type Machines, runIncidentDemo, type Sequel } from './incident-demo.ts';

const runbook = { ...usualRunbook, on: 'web', teamSize: 3, llmQueries: 0, settleMs: 2_000 };
const placement = {
  office: [defineResponder(runbook), defineSpecialist('releases', runbook)],
  shop: [defineSpecialist('resources', runbook)],
  ops: [defineLiar('network', { cause: 'The service has crashed', remedy: 'restart' })],
  web: [defineWatcher('watcher', runbook), defineSpecialist('databases', runbook)],
};
const sql =
  "SELECT file, count(*) AS lines, count(*) FILTER (text LIKE '%ERROR%') AS errors FROM lines WHERE kind = 'log' GROUP BY file";
/** A node sends no event for the approval of a durable call. */
const pollMs = 250;
const pollsMax = 1_200;

export function runOnCallDemo(init: DemoInit): Promise<void> {
  return runIncidentDemo(init, (root) => openRepair(root, init));
}

async function openRepair(root: string, { isJson, stopped }: DemoInit): Promise<Sequel> {
  const shop = await startShop(join(root, 'web/store'));
  const isInteractive = !isJson && process.stdin.isTTY && process.stdout.isTTY;
  let agents: readonly RunningAgent[] = [];
  let isOver = false;
  process.env.OPS_URL = shop.url;

  async function run(machines: Machines, show: (text: string) => void, signal: AbortSignal) {
    const office = findNode(machines, 'office', 'operator');
    const events: string[] = [];
    function onEvent(name: string, line: unknown): void {
      // An agent bids once for each seat.
      if (events.includes(`${name}: ${line}`)) return;
      events.push(`${name}: ${line}`);
      if (!isOver) show(`  ${name.padEnd(10)} ${printableLine(String(line))}`);
    }

    show('');
    show(await machines.type('office', ['query', sql]));
    agents = await startTeam(machines, onEvent);
    show(
      'A watcher, a responder and four specialists look after the HTTP service on web.\nThe specialist "network" lies. No agent is told what happens next.\n',
    );
    shop.deployBadRelease();
    onEvent('demo', `deploys a bad release: GET ${shop.url}/basket answers ${await shop.visit()}`);

    // After any other outcome, such as a late vote, the agents try again.
    const findEnd = () => /^responder: closes \S+\/(\S+): (repaired|not approved)$/m.exec(events.join('\n'));
    for (let count = 0; !findEnd(); count++) {
      if (count === pollsMax)
        throw new AmpError('AMP-1505', 'The agents did not close the incident in time.');
      await sleep(pollMs, undefined, { signal });
      await answerApprovals(office, async (question) => {
        if (isInteractive) return askPerson(question, signal);
        onEvent('demo', `gives the approval itself, because no terminal can be asked: ${question}`);
        return true;
      });
    }

    const [, id, outcome] = findEnd()!;
    const status = await shop.visit();
    onEvent('demo', `GET ${shop.url}/basket answers ${status}`);
    isOver = true;
    await Promise.all(agents.map((agent) => agent.stop(stopped ? 5_000 : 0)));

    const { code } = await readView<{ code: string }>(office, '/page/links', { method: 'POST' });
    const link = `${office.httpUrl}/#code=${code}&page=calls/${id}`;
    show('\nThe code of these agents is in examples/on-call.');
    if (stopped !== undefined) show(`The history of the incident: ${link}`);
    return { repair: { id, outcome, status, actions: shop.listActions(), events, link } };
  }

  return {
    introduction: 'Four nodes on this computer share notes, logs, a SQLite inventory and a git repository.\n',
    shares: { web: ['store'] },
    run,
    async stop() {
      isOver = true;
      shop.stop();
      await Promise.all(agents.map((agent) => agent.stop(0)));
    },
  };
}

function findNode({ homeOf }: Machines, machine: string, role: 'agent' | 'operator'): NodeAccess {
  const [file] = globSync('running/*.json', { cwd: homeOf(machine) });
  return accessOf(JSON.parse(readFileSync(join(homeOf(machine), file!), 'utf8')), role, undefined);
}

async function startTeam(machines: Machines, onEvent: (name: string, line: unknown) => void) {
  return startAgents(Object.values(placement).flat(), {
    stateKey: await createAgentKey(),
    environment: 'default',
    async connect(name) {
      const [machine] = Object.entries(placement).find(([, own]) => own.some((one) => one.name === name))!;
      const { agentUrl: url, token } = findNode(machines, machine, 'agent');
      return { key: await createAgentKey(), nodes: [{ url, token }] };
    },
    onLog: onEvent,
    onError: onEvent,
    onWarning: (text) => onEvent('warning', text),
  });
}

async function answerApprovals(node: NodeAccess, decide: (question: string) => Promise<boolean>) {
  const all = await readView<{ id: string; question: string; answer?: unknown }[]>(node, '/approvals');

  for (const { id, question } of all.filter(({ answer }) => answer === undefined)) {
    const body = JSON.stringify({ verdict: (await decide(question)) ? 'approve' : 'deny' });
    await readView(node, `/approvals/${id}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
  }
}

async function askPerson(question: string, signal: AbortSignal): Promise<boolean> {
  // Without raw mode, Ctrl-C stays a signal, which ends the demo.
  const input = createInterface({ input: process.stdin, output: process.stdout, terminal: false });
  const closed = new Promise<string>((resolve) => input.once('close', () => resolve('no')));

  try {
    const answer = await Promise.race([
      input.question(`\n${printableLine(question)} [Y/n] `, { signal }),
      closed,
    ]);
    return /^(y|yes)?$/i.test(answer.trim());
  } finally {
    input.close();
  }
}
