/**
 * An agent's learned procedures: when each applies, its steps and its tools. A shared skill is a claim in the commons.
 * An agent that used it supports or disputes it, depending on how its work was reviewed.
 */
import * as z from 'zod';
import type { Agent } from '../../../../client/connection/index.ts';
import { openMemory } from '../../../../client/graph/index.ts';
import type { TextSimilarity } from '../../../../protocol/attention/index.ts';
import { errorTextOf } from '../../../jobs/job/index.ts';
import type { CallContext } from '../call-context.ts';
import { noRecord, successOf, type TrackRecord } from '../calling/choose-model.ts';
import { digestJson, type Rows } from '../journal.ts';
import type { QuotedText } from '../prompt.ts';
import { defineTool } from '../tools/tool.ts';
import { type AgentMemoryStore, skillFields } from './memory-store.ts';
import { recall, recallMin } from './recall.ts';

interface SkillsComponents {
  readonly agent: Agent;
  readonly storeOf: (callContext: Pick<CallContext, 'asker'>) => AgentMemoryStore;
  /** Stores how well other agents' skills worked for this agent. */
  readonly usage: Rows;
  readonly similarity: TextSimilarity;
  readonly isShared: boolean;
  readonly onProblem: (problem: string) => void;
}

const skillSchema = z.object(skillFields);
const tag = 'amp/1/skill';
const skillsMax = 500;
/** A skill with a lower success estimate is no longer used. Three bad results and no good one reach it. */
const successMin = 0.25;

export function openSkills({ agent, storeOf, usage, similarity, isShared, onProblem }: SkillsComponents) {
  const commons = openMemory(agent, 'commons');
  const ownRecordOf = (id: string) => usage.load<TrackRecord>(`skill ${id}`) ?? noRecord;

  const save = defineTool(
    {
      name: 'skill_save',
      description: `Keep a way of working that succeeded: when it applies, how, with which tools.${isShared ? ' All agents can read it.' : ''}`,
      isWrite: true,
    },
    skillFields,
    async (skill, { callContext }) => {
      const shelf = storeOf(callContext);
      const id = digestJson(skill).slice(0, 32);
      if (shelf.all('skill').size >= skillsMax) {
        throw new Error(`You have ${skillsMax} skills, and no room for more.`);
      }
      shelf.put('skill', id, { ...skill, ...noRecord, atMs: Date.now(), ...shelf.all('skill').get(id) });
      if (isShared) {
        await commons.claim({ type: 'solution', id, text: skill.when, value: skill, tags: [tag] });
      }
      return 'Saved.';
    },
  );

  async function listOthers(request: string) {
    const found = await commons
      .query({ text: request.slice(0, 1_000).toWellFormed(), types: ['solution'], min: recallMin })
      .catch((error: unknown) => {
        onProblem(`continues without the skills that other agents share: ${errorTextOf(error)}`);
        return [];
      });
    return found.flatMap(({ id, author, body, attestations, status }) => {
      const skill = skillSchema.safeParse(body.value).data;
      if (
        skill === undefined ||
        !body.tags?.includes(tag) ||
        author === agent.did ||
        status === 'retracted'
      ) {
        return [];
      }
      const count = (stance: string) =>
        attestations.filter(
          (attestation) => attestation.stance === stance && ![author, agent.did].includes(attestation.author),
        ).length;
      const { good, bad } = ownRecordOf(id);
      return [{ ...skill, id, author, good: good + count('support'), bad: bad + count('dispute') }];
    });
  }

  return {
    tools: [save],
    /**
     * Picks the best-matching skill, weighted by past outcomes. Only one goes into the prompt, so the next outcome can
     * be attributed to it.
     */
    async choose(
      callContext: CallContext,
    ): Promise<{ readonly id: string; readonly block: QuotedText } | undefined> {
      const own = [...storeOf(callContext).all('skill')].map(([id, skill]) => ({
        ...skill,
        id,
        author: agent.did,
      }));
      const all = [...own, ...(isShared ? await listOthers(callContext.request) : [])];
      const useful = all
        .filter((skill) => successOf(skill) >= successMin)
        .map((skill) => ({ ...skill, text: skill.when }));
      const [best] = recall(callContext.request, useful, similarity).toSorted(
        (a, b) => b.nearness * successOf(b) - a.nearness * successOf(a),
      );
      if (best === undefined) return undefined;
      const label = `a skill that may help (went well ${Math.round(best.good)} times, badly ${Math.round(best.bad)})`;
      const text = `When: ${best.when}\nHow: ${best.how}\nTools: ${best.tools.join(', ') || 'none'}`;
      return { id: best.id, block: { label, text, sender: { did: best.author } } };
    },
    /** Work that was done with a skill was judged, from 0 to 1. */
    async judge(id: string, asker: string, score: number): Promise<void> {
      const own = storeOf({ asker }).all('skill').get(id);
      const before = own ?? ownRecordOf(id);
      const record = { good: before.good + score, bad: before.bad + 1 - score };
      if (own !== undefined) return storeOf({ asker }).put('skill', id, { ...own, ...record });
      usage.save(`skill ${id}`, record);
      await commons.attest(id, record.good > record.bad ? 'support' : 'dispute');
    },
  };
}
