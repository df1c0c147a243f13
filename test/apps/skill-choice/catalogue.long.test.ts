/**
 * Requests with several steps over a public catalogue. `catalogue.ts` names the data. `INTENT_SPLIT=dev` or `dev2` runs a
 * split for tuning, and `INTENT_REQUESTS` sets the number of requests.
 */
import { expect, onTestFinished, test } from 'vitest';
import * as z from 'zod';
import type { AgentTool } from '../../../apps/llm/agent/tools/tool.ts';
import { type Agent, type AskInit, ask, createAgentKey, startAgents } from '../../../client.ts';
import { sentenceModels } from '../../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { listInstructions } from '../../../protocol/attention/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { testMesh } from '../../../testing/index.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { type CatalogueSkill, defineCatalogue, type LabelledRequest, readCatalogue } from './catalogue.ts';
import { createScript, startLead } from './scripted-lead.ts';

const { INTENT_DATA: folder, INTENT_SPLIT, INTENT_REQUESTS = '200' } = process.env;
const split = z.enum(['dev', 'dev2', 'test']).default('test').parse(INTENT_SPLIT);
const agentCount = 311;

const toInput = ({ isText, required }: CatalogueSkill) =>
  isText ? { text: 'a wish' } : Object.fromEntries(required.map((key) => [key, 'a value']));

function toOwnTool({ name, description, input }: CatalogueSkill, onRun: (skill: string) => void): AgentTool {
  function run() {
    onRun(name);
    return { text: 'A result.' };
  }
  return { name, description, input: z.toJSONSchema(input), isWrite: false, run };
}

function openTrial(title: string, skillCount: number) {
  const { skills, requests, singles } = readCatalogue(folder!, split, skillCount, Number(INTENT_REQUESTS));
  const byName = new Map(skills.map((skill) => [skill.name, skill]));
  const ran = new Set<string>();
  const onRun = (skill: string) => void ran.add(skill);
  const script = createScript();

  async function measure(
    asker: Agent,
    label: string,
    all: readonly LabelledRequest[],
    init: Partial<AskInit> = {},
  ) {
    const sum = {
      requests: all.length,
      allRan: 0,
      complete: 0,
      falselyComplete: 0,
      ofOneClause: 0,
      withoutLlm: 0,
    };
    script.tokenCount = 0;

    for (const { query, skills: needed } of all) {
      ran.clear();
      script.prompts.length = 0;
      script.steps = needed.map((skill) => ({ skill, input: () => toInput(byName.get(skill)!) }));
      const { end } = await ask(asker, { query, ...init }).catch((error: unknown) => {
        if (error instanceof AmpError) return { end: error.code };
        throw error;
      });

      const undone = needed.filter((skill) => !ran.has(skill));
      sum.allRan += Number(undone.length === 0);
      sum.complete += Number(end === 'complete');
      sum.falselyComplete += Number(end === 'complete' && undone.length > 0);
      sum.ofOneClause += Number(
        end === 'complete' && undone.length > 0 && listInstructions(query).length < 2,
      );
      sum.withoutLlm += Number(script.prompts.length === 0);
      if (split !== 'test' && undone.length > 0) {
        console.log(
          `${end}, ${script.prompts.length} prompts, ran ${[...ran]}, not ${undone.map((name) => (byName.get(name)!.isText ? `${name} (text)` : name))}: ${query}`,
        );
      }
    }
    console.log(
      `${title}, ${skillCount} skills, ${label}:`,
      JSON.stringify({ ...sum, tokens: Math.round(script.tokenCount / all.length) }),
    );
    return sum;
  }

  async function judge(asker: Agent): Promise<void> {
    const { allRan, falselyComplete } = await measure(asker, 'several steps', requests);
    await measure(asker, 'one text skill', singles);
    expect.soft(allRan / requests.length).toBeGreaterThanOrEqual(0.9);
    expect.soft(falselyComplete / requests.length).toBeLessThanOrEqual(0.04);
  }

  const agents = defineCatalogue(skills, agentCount, onRun);
  return { skills, requests, agents, script, onRun, measure, judge };
}

test.runIf(folder !== undefined).for([
  ['gossip', 640],
  ['dht', 640],
  ['gossip', 6_400],
] as const)('%s, %i skills, in virtual time with the built-in embedder', ([index, skillCount]) =>
  testMesh({ nodes: index === 'dht' ? 8 : 3, index, timeLimitMs: 1e9 }, async (mesh) => {
    const { skills, requests, agents, script, onRun, measure, judge } = openTrial(index, skillCount);
    await mesh.start(...agents);
    await startLead([mesh.addresses[0]!], script);
    await mesh.sleep(30_000);
    await judge(mesh.user.agent);

    if (index === 'gossip' && split === 'test') {
      const tools = skills.map((skill) => toOwnTool(skill, onRun));
      const { agent } = await startLead([mesh.addresses[0]!], script, {
        name: 'all-tools',
        tools,
        sharedToolsScope: undefined,
        model: { window: 4e6 },
      });
      await mesh.sleep(3_000);
      await measure(mesh.user.agent, 'one agent with all tools', requests, { only: [agent.did] });
    }
  }),
);

test.runIf(folder !== undefined)('6,400 skills on real nodes with the embedding model', async () => {
  const embedderModelsFolder = await fetchModelFiles(sentenceModels.auto, {
    home: process.env.AMPMESH_HOME!,
  });
  const mesh = nodesInProcess({ embedder: 'auto', embedderModelsFolder });
  onTestFinished(mesh.stop);
  const running = [await mesh.start(), await mesh.start(), await mesh.start()];
  const addresses = running.map(({ agentUrl, agentToken }) => [{ url: agentUrl, token: agentToken }]);

  const { skills, agents, script, judge } = openTrial('embedding model', 6_400);
  for (const [at, definition] of agents.entries()) {
    const connect = async () => ({ nodes: addresses[at % addresses.length]!, key: await createAgentKey() });
    const [started] = await startAgents([definition], { connect });
    onTestFinished(() => started!.stop());
  }
  onTestFinished((await startLead(addresses[0]!, script)).stop);

  const asker = await mesh.attach(0, 'asker');
  const last = skills[agentCount - 1]!;
  await until(async () => {
    const [found] = await asker.discover(last.description, { limit: 5 });
    return found!.hits.some(({ capability }) => capability.endsWith(last.name));
  });
  await judge(asker);
});
