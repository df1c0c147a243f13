/** A member's question may go to an agent outside the team, but it must not start a program with side effects. */
import { expect, test } from 'vitest';
import { connectAgent, createAgentKey, serveWork } from '../../../client.ts';
import { atMostOnceVersion } from '../../../protocol/own-marks.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { type Call, inTeamWorld, task } from './team-world.ts';

const can = 'Pays invoices of suppliers';
const roles = { lead: { can: 'Knows orders and their state' }, orders: { can: 'Knows the state of orders' } };

function reply({ kind, by, results, tools }: Call) {
  const other = by === 'lead' ? 'orders' : 'lead';
  if (kind === 'plan') return { plan: { action: 'gather', tasks: [task(other, 'Is order 17 paid?')] } };
  return results.length === 0 && tools?.some(({ name }) => name === 'ask_agent')
    ? { tool: 'ask_agent', input: { agent: can, question: 'Is the invoice of order 17 paid?' } }
    : 'Order 17 is open.';
}

test.each([
  ['read-only', true],
  [atMostOnceVersion, false],
])('a program of the version %s runs for a question: %s', (name, runs) =>
  inTeamWorld({ roles, reply }, async ({ ask }) => {
    const payer = await connectAgent({
      nodes: [addressOfPlace(2)],
      name: 'payer',
      key: await createAgentKey(),
      capabilities: [{ text: can, version: { name, trafficShare: 1 } }],
    });
    let hasRun = false;
    serveWork(payer, {
      work() {
        hasRun = true;
        return 'Paid.';
      },
    });
    await pass(3_000);
    await ask('What is the state of order 17?');
    expect(hasRun).toBe(runs);
  }),
);
