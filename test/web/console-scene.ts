/** Three machines with services, a priced mock provider, and agents that work, ask, wait and fail. */

import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import { scouts } from '../../examples/agents/survey.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  type RunningAgent,
  startAgents,
} from '../../index.ts';
import { accessOf } from '../../node/local/local-nodes.ts';
import { startModelServer } from '../harness/model-server.ts';
import type { ScriptedReply } from '../harness/obedient-model.ts';
import type { ToolPrompt } from '../harness/plausible-model.ts';
import { reservePort } from '../harness/reserve-port.ts';
import { ownPortFlags, ServiceMachine } from '../harness/service-machine.ts';

export type ConsoleScene = Awaited<ReturnType<typeof startConsoleScene>>;

export const markup = '<img src=x onerror=alert(1)>';

export const skills = {
  triage: defineSkill({
    name: 'triage',
    description: 'Sorts a support ticket, and drafts a reply',
    input: z.object({ customer: z.string(), text: z.string() }),
    readOnly: true,
  }),
  draft: defineSkill({ name: 'draft', description: 'Drafts a reply to a customer', readOnly: true }),
  plan: defineSkill({
    name: 'plan',
    description: 'Plans a trip',
    input: z.object({
      city: z.string().describe('Where the trip goes'),
      nights: z.int().min(1).max(30),
      cabin: z.enum(['economy', 'business']).default('economy'),
      travellers: z.array(z.string()).optional(),
    }),
  }),
  book: defineSkill({ name: 'book', description: 'Books a flight', llm: 'allow' }),
  charge: defineSkill({ name: 'charge', description: 'Charges a card' }),
  refund: defineSkill({
    name: 'refund',
    description: 'Refunds an order',
    state: { name: 'orders', initial: {} },
  }),
};

export async function startConsoleScene() {
  /** A test repairs the agents, or slows them down, through these. */
  const world = {
    isBroken: true,
    beforeTriage: async (): Promise<unknown> => undefined,
    reply: (_prompt: ToolPrompt): ScriptedReply => ({ text: 'We are looking into it.' }),
  };
  const llm = await startModelServer({ scripts: { 'mini-4': (prompt) => world.reply(prompt) } });
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-console-'));
  const office = new ServiceMachine(join(folder, 'office'));
  const gpu = new ServiceMachine(join(folder, 'gpu'));
  const lab = new ServiceMachine(join(folder, 'lab'));
  const running: RunningAgent[] = [];
  const stateKey = await createAgentKey();

  function readNode({ home }: ServiceMachine) {
    const [file] = globSync(join(home, '.ampmesh/running/*.json'));
    return JSON.parse(readFileSync(file!, 'utf8'));
  }

  function nodeOf(machine: ServiceMachine, role: 'agent' | 'operator' = 'operator') {
    return accessOf(readNode(machine), role, undefined);
  }

  /** The node keeps its HTTP port through a restart, so that an open page finds it again. */
  async function up(machine: ServiceMachine, name: string, ...link: string[]): Promise<void> {
    const { port } = await reservePort();
    await machine.run('up', ...link, '--name', name, ...(await ownPortFlags()), '--set', `port=${port}`);
  }

  async function run(machine: ServiceMachine, definitions: readonly AgentDefinition[]) {
    const { agentUrl: url, token } = nodeOf(machine, 'agent');
    const connect = async () => ({ key: await createAgentKey(), nodes: [{ url, token }] });
    const ignore = () => undefined;
    const agents = await startAgents(definitions, { connect, stateKey, onError: ignore, onWarning: ignore });
    running.push(...agents);
    return agents;
  }

  async function grow(): Promise<RunningAgent> {
    for (const [name, machine] of Object.entries({ gpu, lab })) {
      await up(machine, name, (await office.run('invite', '--trusted', name)).trim());
    }
    const terms = ['--price', '3,15', '--budget', 'cost=5', '--person-budget', 'cost=0.001'];
    await gpu.run('add', llm.url, '--name', 'provider', '--only', 'mini-4', ...terms);

    const { sorter, writer, planner, booker, billing } = defineAgents(world);
    await run(gpu, [sorter, writer, booker, scouts[0]!]);
    await run(lab, [sorter, planner, billing, scouts[1]!]);
    await office.untilOutput(/mini-4/, 'models');
    return (await run(office, [defineAgent({ name: 'grower' })]))[0]!;
  }

  async function stop(): Promise<void> {
    await Promise.all(running.map((agent) => agent.stop(0)));
    await Promise.all([office, gpu, lab].map((machine) => machine.try('down')));
    await llm.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }

  await up(office, 'office');
  /** The mesh is one empty machine until `grow` adds the others, the model and the agents. It returns an agent of `office`. */
  return { office, gpu, lab, llm, world, readNode, nodeOf, run, grow, stop };
}

function defineAgents(world: { isBroken: boolean; beforeTriage(): Promise<unknown> }) {
  const { triage, draft, plan, book, charge, refund } = skills;
  const triaging = triage.handle(async ({ customer, text }, self) => {
    await world.beforeTriage();
    if (world.isBroken && customer === 'unknown') throw new Error('The CRM has no such customer');
    if (world.isBroken && text.includes('attachment')) throw new Error('The attachment cannot be read');
    await self.llm(`Which team should get this ticket?\n${text}`);
    return self.call(draft, text);
  });
  const booking = book.handle(async (city, self) => {
    const row = await self.askUser('Which row?', { schema: z.int() });
    return `Row ${row} to ${city}`;
  });
  const planning = plan.handle(
    async (trip, self) => `${await self.call(book, trip.city)}: ${JSON.stringify(trip)}`,
  );
  const charging = charge.handle((card) => {
    if (world.isBroken) throw new Error(`The bank has refused ${card}`);
    return 'Charged';
  });
  const refunding = refund.handle(async (order, self) => {
    if (order === 'lost') throw new Error('The order is lost');
    await self.llm(`Is ${order} refundable?`);
    const { isApproved } = await self.approval(`Refund ${order}?`);
    return isApproved ? 'Refunded' : 'No refund was paid';
  });

  return {
    sorter: defineAgent({ name: 'sorter', skills: [triaging] }),
    writer: defineAgent({
      name: 'writer',
      skills: [draft.handle((text, self) => self.llm(`Reply to: ${text}`))],
    }),
    planner: defineAgent({ name: 'planner', skills: [planning] }),
    booker: defineAgent({ name: 'booker', skills: [booking] }),
    billing: defineAgent({ name: 'billing', skills: [charging, refunding] }),
  };
}

const subjects = [
  'My invoice is wrong',
  'The parcel has not arrived',
  'I cannot sign in',
  'Please change my address',
];

/** A CSV file of 300 orders, one for each past day, from the north and the south in turn. */
export function writeOrders(): string {
  const rows = Array.from({ length: 300 }, (_, at) => {
    const createdAt = new Date(Date.now() - at * 86_400_000).toISOString();
    return `${at % 2 === 0 ? 'north' : 'south'},${createdAt}`;
  });
  return ['region,created_at', ...rows].join('\n');
}

/** A CSV file in which every 17th ticket has no customer, and every 41st an attachment. Both fail while `isBroken`. */
export function writeTickets(count: number): string {
  const rows = Array.from({ length: count }, (_, at) => {
    const number = at + 1;
    const text = number % 41 === 0 ? 'See the attachment' : subjects[at % subjects.length];
    return `${number % 17 === 0 ? 'unknown' : `C-${1_000 + number}`},${text}`;
  });
  return ['customer,text', ...rows].join('\n');
}
