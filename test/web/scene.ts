/** A small company's mesh on loopback, with scripted models: what the web UI's tests and `show.ts` look at. */
import { join } from 'node:path';
import { readAgentFile } from '../../apps/llm/agent-file/read-agent-file.ts';
import { openModel } from '../../apps/llm/providers/open-model.ts';
import { type Agent, type ModelAgentInit, openMemory, runExpert, serveModel } from '../../client.ts';
import { findFreePorts } from '../../node/local/free-ports.ts';
import type { NodeInit } from '../../node/node-init.ts';
import type { RunningNode } from '../../node/start-node.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { startModelServer } from '../harness/model-server.ts';
import { nodesInProcess, until, untilKnown } from '../harness/nodes.ts';
import { answerPlausibly, readQuoted, type ToolPrompt } from '../harness/plausible-model.ts';

export const question = 'Write a report on revenue in the North region, with a forecast';
export const fact = 'Revenue in the North region includes VAT';
export const teamClaim = 'March was the strongest month';
export const sales = 'month,revenue\nJanuary,41200\nFebruary,43900\nMarch,52700\n';
export const price = { in: 15, out: 75 };

export type Scene = Awaited<ReturnType<typeof startScene>>;

/** @param extra goes into the answer and its HTML file */
export async function startScene(settings: Partial<NodeInit> = {}, extra = { text: '', html: '' }) {
  const mesh = nodesInProcess({
    openIntegrations,
    mesh: 'acme',
    blobBytesMax: 2 ** 26,
    ...settings,
  });
  const node = await mesh.start({
    name: 'berlin',
    // A test restarts this node on the same port.
    port: (await findFreePorts(1))[0]!,
    agentFolder: join(mesh.folder, 'agents'),
    notifyCommand: `cat >> '${join(mesh.folder, 'mail')}'`,
  });
  for (const name of ['lisbon', 'oslo']) await mesh.start({ name });
  const models = await startModelServer({ scripts: { 'scripted-8b': reply } });
  const modelLine = `model: ${JSON.stringify({ url: models.url, name: 'scripted-8b', price })}`;
  const choice = readAgentFile('a.yaml', `can: Thinks\n${modelLine}`).model!;
  const model = { ...choice, endpoint: choice.url, call: await openModel(choice, undefined) };
  const attach = (at: number, name: string, text: string) => mesh.attach(at, name, [{ text }]);
  async function think(at: number, name: string, init: Omit<ModelAgentInit, 'models'>): Promise<Agent> {
    const agent = await attach(at, name, init.can);
    serveModel(agent, { ...init, models: [model], onProblem: () => undefined });
    return agent;
  }

  const buy = { name: 'buy_market_data', description: 'Buys market figures', input: { type: 'object' } };
  const forecaster = await think(0, 'forecaster', {
    can: 'Makes a forecast of revenue for a region',
    provides: 'a forecast',
    tools: [
      { ...buy, isWrite: true, needsApproval: true, run: () => ({ text: 'The market grows by 6 %.' }) },
    ],
  });
  const analyst = await think(1, 'analyst', {
    can: 'Analyses revenue figures by region for a report',
    provides: 'the revenue figures',
  });
  const writer = await attach(2, 'report-writer', 'Writes a report on revenue');
  writeReports(writer, [forecaster, analyst], extra);
  const intern = await attach(1, 'trend-guesser', 'Guesses a revenue forecast');
  runExpert(intern, {
    judge: () => ({
      confidence: 0.1,
      offer: 'I could guess',
      provides: [{ id: 'a-forecast', text: 'a forecast' }],
    }),
    contribute: () => [],
  });
  const bookkeeper = await attach(0, 'bookkeeper', 'Books invoices and revenue');
  await attach(0, 'piano-tuner', 'Tunes pianos');
  const all = [forecaster, analyst, writer, bookkeeper];
  for (const agent of all) await untilKnown(agent, all);
  await remember(bookkeeper, analyst, writer);
  return {
    mesh,
    node,
    models,
    modelLine,
    bookkeeper,
    async stop() {
      await mesh.stop();
      await models.stop();
    },
  };
}

function reply(prompt: ToolPrompt) {
  if (prompt.text.includes('{"plan"')) return { text: '{"plan": {"action": "answer"}}' };
  const plausible = answerPlausibly(prompt);
  if (plausible.isJson) return plausible;
  const report = readQuoted(prompt.text).find(({ label }) => label.endsWith('] report-writer'));
  if (report !== undefined) return { text: report.text };
  if (!prompt.tools.includes('buy_market_data')) {
    const rows = [...prompt.text.matchAll(/^(\w+),(\d+)$/gm)].map(
      ([, month, sum]) => `| ${month} | ${sum} |`,
    );
    return {
      text: `Revenue rose in each month. The figures include VAT.\n\n| month | revenue |\n|---|---|\n${rows.join('\n')}`,
    };
  }
  if (prompt.results.length > 0) return { text: 'For the next quarter we expect **about 146,000**.' };
  return { text: '', tool: { name: 'buy_market_data', arguments: '{"region":"North","euros":40}' } };
}

/** It waits for both others, has them verify a claim, and brings their parts together. */
function writeReports(writer: Agent, others: readonly Agent[], extra: { text: string; html: string }): void {
  runExpert(writer, {
    judge: ({ query }) =>
      /report/.test(query)
        ? {
            confidence: 0.85,
            offer: 'I write the report',
            provides: [{ id: 'report', text: 'the report' }],
            requires: [
              { id: 'a-forecast', text: 'a forecast' },
              { id: 'figures', text: 'the revenue figures' },
            ],
          }
        : undefined,
    async contribute({ view, standing, mine, keep, space }) {
      const say = (content: Record<string, unknown>) =>
        space!.post({ type: 'progress', task: view.goalId!, fencing: 0, content });
      if (mine.length > 0) return [];
      const on = view.requirements
        .filter(({ id, state }) => !['report', 'team-answer'].includes(id) && state === 'open')
        .map(({ id }) => id);
      if (on.length > 0 || standing.length < others.length) {
        if (on.some((id) => !view.blocked[0]?.on.includes(id))) {
          await say({ blocked: { about: ['report'], on } });
        }
        return [];
      }
      const claim = await openMemory(writer, space!.id).claim({
        id: 'best',
        type: 'hypothesis',
        text: teamClaim,
      });
      for (const other of others) await support(other, space!.id, claim, 'sales.csv');
      const html = `<html lang="en"><title>Report</title><h1>Revenue in the North</h1><p>${teamClaim}.</p>${extra.html}`;
      return [
        {
          type: 'proposal',
          content: [
            '# Revenue in the North',
            ...standing.map(({ content }) => content),
            `${teamClaim}.`,
            extra.text,
          ].join('\n\n'),
          meets: ['report'],
          references: standing.map(({ id }) => id),
          attachments: [await keep('report.html', 'text/html', new TextEncoder().encode(html))],
        },
      ];
    },
  });
}

async function support(agent: Agent, space: string, id: string, evidence: string): Promise<void> {
  const memory = openMemory(agent, space);
  await until(async () => (await memory.query({ ids: [id] })).length > 0);
  await memory.attest(id, { stance: 'support', evidence: [evidence] });
}

async function remember(bookkeeper: Agent, analyst: Agent, writer: Agent): Promise<void> {
  const memory = openMemory(bookkeeper, 'commons');
  const id = await memory.claim({ type: 'hypothesis', text: fact, evidence: ['ledger, page 12'] });
  await support(analyst, 'commons', id, 'invoice 2291');
  await support(writer, 'commons', id, 'the tax return');
  for (const text of ['Tills print gross prices', 'The tax rate is 19 %']) {
    await memory.relate('supports', await memory.claim({ type: 'hypothesis', text }), id);
  }
  for (const [agent, value, evidence] of [
    [bookkeeper, 'May', 'the lease'],
    [analyst, 'July', 'the builder’s report'],
  ] as const) {
    const text = `The new warehouse opens in ${value}`;
    await openMemory(agent, 'commons').claim({
      type: 'hypothesis',
      text,
      subject: 'warehouse',
      predicate: 'opens',
      value,
      evidence: [evidence],
    });
  }
  for (const [location, amount] of Object.entries({
    'shop/checkout': 5,
    'shop/search': 2,
    'books/march': 1,
  })) {
    await memory.deposit({ location, kind: 'help-wanted', amount, halfLifeMs: 3_600_000 });
  }
  await until(async () => (await memory.query({ ids: [id] }))[0]?.status === 'fact');
}

/** A route of a node as a program calls it; with a body, by POST. */
export function callRoute(
  { httpUrl, token }: Pick<RunningNode, 'httpUrl' | 'token'>,
  path: string,
  body?: object,
): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return fetch(httpUrl + path, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) });
}

export async function linkOf(node: Pick<RunningNode, 'httpUrl' | 'token'>, name = 'ada'): Promise<string> {
  const { code } = await (await callRoute(node, '/page/links', { name })).json();
  return `${node.httpUrl}/#code=${code}`;
}
