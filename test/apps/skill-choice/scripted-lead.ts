/** A scripted LLM that knows which skills a request needs, and uses only those that its prompts show. */
import type { ToolCall } from '../../../apps/llm/agent/model.ts';
import { countTokens } from '../../../apps/llm/agent/prompt.ts';
import {
  connectAgent,
  createAgentKey,
  type Model,
  type ModelAgentInit,
  serveModel,
} from '../../../client.ts';

export interface ScriptedStep {
  readonly skill: string;
  /** Gets the results of the calls so far. */
  readonly input?: (results: string) => object;
  /** It is planned, and the answer then claims that it was done. */
  readonly isSkipped?: boolean;
}

export interface Script {
  steps: readonly ScriptedStep[];
  /** Replaces the plan that follows from the steps. */
  plan?: object | undefined;
  /** Replaces the final answer. */
  answer?: string;
  /** Awaited before each reply. */
  pause?: () => Promise<unknown>;
  readonly prompts: string[];
  tokenCount: number;
}

export const createScript = (steps: readonly ScriptedStep[] = []): Script => ({
  steps,
  prompts: [],
  tokenCount: 0,
});

const toWords = (skill: string) => skill.replaceAll(/(?<=[a-z])(?=[A-Z])|[_.-]+/g, ' ').toLowerCase();
const findId = (text: string, skill: string) => new RegExp(`^([\\w~-]+/${skill})[(: ]`, 'm').exec(text)?.[1];

export function scriptModel(script: Script): Model {
  return async ({ system, prompt, schema, tools = [], turns = [] }) => {
    await script.pause?.();
    const offered = tools.map(({ name, description, input }) => ({ name, description, input }));
    const tokenCount = countTokens(JSON.stringify([system, prompt, offered, turns]));
    script.prompts.push(prompt);
    script.tokenCount += tokenCount;

    if (schema !== undefined) {
      const steps = script.steps.map(({ skill }) => ({
        task: toWords(skill),
        tool: findId(prompt, skill) ?? '',
      }));
      const mayCall = steps.length > 0 && prompt.includes('\ncall: ');
      const plan = script.plan ?? (mayCall ? { action: 'call', steps } : { action: 'answer' });
      return { text: JSON.stringify({ plan }), tokenCount };
    }

    const results = turns.flatMap((turn) => turn.results).join('\n');
    const made = new Set(turns.flatMap((turn) => turn.calls.map(({ id }) => id)));
    const has = (tool: string) => tools.some(({ name }) => name === tool);

    const wanted = script.steps.flatMap(({ skill, input, isSkipped }, at): ToolCall[] => {
      const given = input?.(results) ?? {};
      const id = findId(`${prompt}\n${results}`, skill);
      const own = tools.find(({ name, description }) => name === skill || findId(description, skill));
      if (own !== undefined && !isSkipped) return [{ id: `call-${at}`, name: own.name, input: given }];
      if (isSkipped || !has('call_tool')) return [];
      if (id === undefined) {
        return [{ id: `search-${at}`, name: 'search_tools', input: { query: toWords(skill) } }];
      }
      return [{ id: `call-${at}`, name: 'call_tool', input: { id, arguments: given, step: at + 1 } }];
    });
    const next = wanted.find(({ id }) => !made.has(id));
    if (next !== undefined) return { text: '', tokenCount, calls: [next] };
    return { text: script.answer ?? 'All is done.', tokenCount };
  };
}

interface LeadInit extends Partial<Omit<ModelAgentInit, 'models'>> {
  readonly name?: string;
  readonly model?: Partial<ModelAgentInit['models'][number]>;
}

type Nodes = NonNullable<NonNullable<Parameters<typeof connectAgent>[0]>['nodes']>;

export async function startLead(
  nodes: Nodes,
  script: Script,
  { name = 'generalist', model, ...init }: LeadInit = {},
) {
  const can = 'Answers questions';
  const key = await createAgentKey();
  const agent = await connectAgent({ nodes, name, key, threshold: 0, capabilities: [{ text: can }] });
  const models = [{ name: 'script', call: scriptModel(script), window: 32_000, tools: true, ...model }];
  const stop = serveModel(agent, { can, models, sharedToolsScope: 'open', ...init });
  return {
    agent,
    stop() {
      stop();
      agent.close();
    },
  };
}
