/** Small agents for requests in plain words, in virtual time. */
import * as z from 'zod';
import { type AskInit, ask, composeAnswer, defineAgent, defineSkill, type Self } from '../../../client.ts';
import { type TestMesh, type TestMeshInit, testMesh } from '../../../testing/index.ts';
import { createScript, type ScriptedStep, startLead } from './scripted-lead.ts';

export const both = 'Write a packing list for Lisbon, and then book a taxi to the airport for 7:00';
export const code: ScriptedStep = { skill: 'city_code', input: () => ({ id: 'Lisbon' }) };
export const hotel: ScriptedStep = {
  skill: 'hotel_search',
  input: (results) => ({ id: /city_code-\d+/.exec(results)?.[0] }),
};
export const taxi: ScriptedStep = { skill: 'taxi_booking', input: () => ({ id: '7:00' }) };
export const list: ScriptedStep = { skill: 'packing_list', input: () => ({ text: 'Lisbon' }) };

type SkillOptions = Pick<Parameters<typeof defineSkill>[0], 'readOnly' | 'llm' | 'audience' | 'approvers'>;
export interface SkillTerms extends SkillOptions {
  readonly work?: (self: Self, signal: AbortSignal) => unknown;
}

function openTravel(mesh: TestMesh) {
  const ran: [skill: string, input: string][] = [];
  const script = createScript();

  function typed(agent: string, name: string, description: string, { work, ...options }: SkillTerms = {}) {
    const schemas = { input: z.object({ id: z.string() }), output: z.object({ result: z.string() }) };
    const skill = defineSkill({ name, description, readOnly: true, ...schemas, ...options });
    const handler = skill.handle(async ({ id }, self, { signal }) => {
      await work?.(self, signal);
      ran.push([name, id]);
      return { result: `${name}-1234` };
    });
    return defineAgent({ name: agent, skills: [handler] });
  }

  function plain(agent: string, name: string, description: string, { work }: SkillTerms = {}) {
    const handler = defineSkill({ name, description, readOnly: true }).handle(
      async (text, self, { signal }) => {
        await work?.(self, signal);
        ran.push([name, text]);
        return `${name} is done`;
      },
    );
    return defineAgent({ name: agent, skills: [handler] });
  }

  return {
    mesh,
    ran,
    script,
    typed,
    plain,
    names: () => ran.map(([name]) => name),
    atlas: () => typed('atlas', 'city_code', 'Looks up the code of a city'),
    hotels: () => typed('hotels', 'hotel_search', 'Finds a hotel in a city by its code'),
    taxis: (terms?: SkillTerms) => typed('taxis', 'taxi_booking', 'Books a taxi to the airport', terms),
    guide: (terms?: SkillTerms) => plain('guide', 'packing_list', 'Writes a packing list', terms),
    meters: (length: number) =>
      Array.from({ length }, (_, at) =>
        typed(`meter-${at}`, `meter_${at}`, `Reads water meter ${at} in the city`),
      ),

    async lead(steps: readonly ScriptedStep[], init?: Parameters<typeof startLead>[2]) {
      script.steps = steps;
      const lead = await startLead([mesh.addresses[0]!], script, init);
      await mesh.sleep(3_000);
      return lead;
    },

    async ask(query: string, init: Partial<AskInit> = {}) {
      const result = await ask(mesh.user.agent, { query, ...init });
      return { ...composeAnswer(result), end: result.end, result };
    },
  };
}

export type Travel = ReturnType<typeof openTravel>;

export function inTravelMesh(
  play: (travel: Travel) => Promise<void>,
  init: TestMeshInit = {},
): Promise<void> {
  return testMesh({ nodes: 2, timeLimitMs: 1e7, ...init }, (mesh) => play(openTravel(mesh)));
}
