/**
 * Requests with several steps over a public catalogue, in virtual time, with the built-in embedder. `catalogue.ts` names
 * the data. `INTENT_SPLIT=dev` or `dev2` runs a split for tuning, and `INTENT_REQUESTS` sets the number of requests.
 */
import { expect, test } from 'vitest';
import * as z from 'zod';
import type { AgentTool } from '../../apps/llm/agent/tools/tool.ts';
import { type AskInit, ask } from '../../client.ts';
import { listInstructions } from '../../protocol/attention/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { testMesh } from '../../testing/index.ts';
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

test.runIf(folder !== undefined).for([
  ['gossip', 640],
  ['dht', 640],
  ['gossip', 6_400],
] as const)('%s, %i skills', ([index, skillCount]) =>
  testMesh({ nodes: index === 'dht' ? 8 : 3, index, timeLimitMs: 1e9 }, async (mesh) => {
    const { skills, requests, singles } = readCatalogue(folder!, split, skillCount, Number(INTENT_REQUESTS));
    const byName = new Map(skills.map((skill) => [skill.name, skill]));
    const ran = new Set<string>();
    const onRun = (skill: string) => void ran.add(skill);
    const script = createScript();
    await mesh.start(...defineCatalogue(skills, agentCount, onRun));
    await startLead([mesh.addresses[0]!], script);
    await mesh.sleep(30_000);

    async function measure(label: string, all: readonly LabelledRequest[], init: Partial<AskInit> = {}) {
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
        const { end } = await ask(mesh.user.agent, { query, ...init }).catch((error: unknown) => {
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
        if (split !== 'test' && undone.length > 0)
          console.log(
            `${end}, ${script.prompts.length} prompts, ran ${[...ran]}, not ${undone.map((name) => (byName.get(name)!.isText ? `${name} (text)` : name))}: ${query}`,
          );
      }
      console.log(
        `${index}, ${skillCount} skills, ${label}:`,
        JSON.stringify({ ...sum, tokens: Math.round(script.tokenCount / all.length) }),
      );
      return sum;
    }

    const { allRan, falselyComplete } = await measure('several steps', requests);
    await measure('one text skill', singles);

    if (index === 'gossip' && split === 'test') {
      const tools = skills.map((skill) => toOwnTool(skill, onRun));
      const { agent } = await startLead([mesh.addresses[0]!], script, {
        name: 'all-tools',
        tools,
        sharedToolsScope: undefined,
        model: { window: 4e6 },
      });
      await mesh.sleep(3_000);
      await measure('one agent with all tools', requests, { only: [agent.did] });
    }

    expect(allRan / requests.length).toBeGreaterThanOrEqual(0.9);
    expect(falselyComplete / requests.length).toBeLessThanOrEqual(0.04);
  }),
);
