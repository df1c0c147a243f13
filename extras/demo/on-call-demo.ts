/** `ampmesh demo on-call`: the agents of examples/on-call at work, and then the question of `demo incident` and an exact query. */
import { join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { startShop } from '../../examples/on-call/practice/shop.ts';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { DemoInit } from './demo-team.ts';
import { type Machines, type Opening, runIncidentDemo } from './incident-demo.ts';
import type { MachineName } from './on-call-agents.ts';
import { findNode, openTeam } from './on-call-team.ts';

interface Repair {
  readonly id: string;
  readonly outcome: string;
  readonly status: unknown;
  readonly actions: readonly string[];
  readonly events: readonly string[];
  readonly killed: MachineName;
  readonly finishedOn: MachineName | undefined;
}

/** It joins the log on one machine with the inventory on another. */
const sql =
  "SELECT name, switch, count(*) AS orders, count(*) FILTER (text LIKE '%ERROR%') AS errors FROM lines JOIN hosts ON contains(text, address) GROUP BY ALL ORDER BY name";
const cast = `Agents look after an online store, which runs on the machine web.
A watcher reports its failures, and one of two responders leads the repair.
Four specialists seek the cause: databases, releases, resources and network, which lies.
No agent is told what the demo does next.
`;
/** A node sends no event for the approval of a durable call. */
const pollMs = 250;
const pollsMax = 1_200;
/** The agent's next line tells what follows from these. `--json` has them. */
const detail = /^(skips a check|finds no evidence)/;

/** The demo has one incident, and ends with a link to its history. */
function withoutIds(text: string): string {
  return text
    .replaceAll(/incident\/\w+\/[\w-]+/g, 'the incident')
    .replace(/\s*History: ampmesh why [\w-]+/, '');
}

export function runOnCallDemo(init: DemoInit): Promise<void> {
  return runIncidentDemo(init, (root) => openRepair(root, init));
}

async function openRepair(root: string, { isJson, stopped }: DemoInit): Promise<Opening> {
  const shop = await startShop(join(root, 'web/store'));
  const isInteractive = !isJson && process.stdin.isTTY && process.stdout.isTTY;
  let isOver = false;
  let repair: Repair | undefined;
  process.env.OPS_URL = shop.url;
  const team = openTeam();

  async function run(machines: Machines, show: (text: string) => void, signal: AbortSignal) {
    const office = findNode(machines, 'office', 'operator');
    const events: string[] = [];
    let leader: MachineName | undefined;
    let killed: MachineName | undefined;

    function onEvent(name: string, line: string, machine?: MachineName): void {
      if (name === 'responder' && machine !== leader) {
        leader = machine;
        onEvent('demo', `the responder on ${machine} ${killed ? 'has taken over' : 'leads the response'}`);
      }
      // Replicas and renewed bids repeat lines.
      if (events.includes(`${name}: ${line}`)) return;
      events.push(`${name}: ${line}`);
      if (!isOver && !detail.test(line)) show(`  ${name.padEnd(10)} ${withoutIds(printableLine(line))}`);
    }

    show('');
    await team.start(machines, onEvent);
    show(cast);
    shop.deployBadRelease();
    onEvent('demo', `deploys a bad release: GET ${shop.url}/basket answers ${await shop.visit()}`);

    // After any other outcome, such as a late vote, the agents try again.
    const findEnd = () => /^responder: closes \S+\/(\S+): (repaired|not approved)$/m.exec(events.join('\n'));
    for (let count = 0; !findEnd(); count++) {
      if (count === pollsMax) {
        throw new AmpError('AMP-1505', 'The agents did not close the incident in time.');
      }
      await sleep(pollMs, undefined, { signal });
      await answerApprovals(office, async (question) => {
        if (killed === undefined) {
          killed = leader!;
          const processCount = await team.kill(machines, killed);
          onEvent(
            'demo',
            `kills the leader's machine ${killed}: its node and its agents, in ${processCount} processes`,
          );
        }
        if (isInteractive) return askPerson(question, signal);
        onEvent(
          'demo',
          `gives the approval itself, because there is no terminal. The question was: ${question}`,
        );
        return true;
      });
    }

    const [, id, outcome] = findEnd()!;
    const status = await shop.visit();
    const actions = shop.listActions();
    onEvent(
      'demo',
      `GET ${shop.url}/basket answers ${status}. Remedies applied: ${actions.join(', ') || 'none'}`,
    );
    isOver = true;
    repair = { id: id!, outcome: outcome!, status, actions, events, killed: killed!, finishedOn: leader };

    // The killed machine has some of the files, and the timeline with the bids and the vote.
    show(
      '\nThe code of these agents is in examples/on-call. The same mesh also answers questions about its files.\n',
    );
    await machines.type(killed!, ['up'], ['--detach']);
    await team.restart(killed!);
  }

  async function conclude(machines: Machines, show: (text: string) => void) {
    show('');
    show(await machines.type('office', ['query', '--whole', sql]));

    const link = await linkPage(findNode(machines, 'office', 'operator'), `runs/${repair!.id}`);
    const overviewLink = await linkPage(findNode(machines, 'office', 'operator'), 'now');
    const timelineLink = await linkPage(findNode(machines, repair!.killed, 'operator'), 'timeline');
    if (stopped !== undefined) {
      show(
        `The bids, the dispute and the vote: ${timelineLink}\nThe mesh, whose agents keep running: ${overviewLink}\nEach step of the repair: ${link}`,
      );
    }
    return { repair: { ...repair, link, overviewLink, timelineLink } };
  }

  return {
    introduction: 'Four nodes on this computer share notes, logs, a SQLite inventory and a git repository.\n',
    shares: { web: ['store'] },
    run,
    conclude,
    async stop() {
      isOver = true;
      shop.stop();
      await team.stop();
    },
  };
}

async function linkPage(node: NodeAccess, page: string): Promise<string> {
  const { code } = await readView<{ code: string }>(node, '/page/links', { method: 'POST' });
  return `${node.httpUrl}/#code=${code}&page=${page}`;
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
      input.question(`\n${withoutIds(printableLine(question))} [Y/n] `, { signal }),
      closed,
    ]);
    return /^(y|yes)?$/i.test(answer.trim());
  } finally {
    input.close();
  }
}
