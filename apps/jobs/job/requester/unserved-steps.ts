/** Finds the steps of a request that a typed skill fits best. Such a skill makes no offer, because an LLM must fill its input. */
import type { Agent } from '../../../../client/connection/index.ts';
import {
  describeToolCommand,
  discoverAll,
  fitMin,
  isTypedRecord,
  matchTools,
} from '../../../../client/internal.ts';
import type { SharedTool } from '../../../../client/tools/index.ts';
import { listClauses, listInstructions } from '../../../../protocol/attention/index.ts';
import { callsTag } from '../../../../protocol/calls/index.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import type { AskInit } from './ask-types.ts';

export interface UnservedStep {
  readonly step: string;
  readonly tool: SharedTool;
  /** A text skill fits about as well. A lead can decide between them, and without one the text skill counts. */
  readonly isDoubtful?: boolean;
}

/** How well a typed skill fits a step, relative to the best skill that has offered: as its rival, or clearly better. */
const fitFactors = { rival: 0.9, clear: 1.1 } as const;
const hitsMax = 5;
const replyMs = 2_000;

/** Whether a lead may take the place of the text skills that offer. */
export function mayHaveSteps({ query, only, needs, files, vote, each }: AskInit): boolean {
  return (only ?? needs ?? files?.[0] ?? vote ?? each) === undefined && listInstructions(query).length >= 2;
}

/** Returns none unless all offers without a bid come from text skills. A lead cannot call a command as a tool. */
export async function findUnservedSteps(
  agent: Agent,
  init: AskInit,
  offers: readonly JobOffer[],
): Promise<readonly UnservedStep[]> {
  const isOnlyCode = offers.length > 0 && offers.every(({ isPlain, isCoder }) => isPlain && !isCoder);
  if (!isOnlyCode || !mayHaveSteps(init)) return [];

  const steps = listInstructions(init.query);
  const among = offers.map((offer) => offer.agent);
  const filter = { tags: [callsTag] };
  const [offered, nearest] = await Promise.all([
    discoverAll(agent, steps, { similarityMin: 0, among, filter }),
    agent.discover(steps, { limit: hitsMax, similarityMin: fitMin, needs: filter }),
  ]);
  const withSkills = new Set(offered.flatMap(({ hits }) => hits.map((hit) => hit.agent)));
  // The DHT returns only the skills that are near the words of a search.
  const checks = offers.map(async ({ agent: did, offer, name }) => {
    if (withSkills.has(did)) return true;
    const lastCapability = oneLine(offer.split('; ').at(-1) || name, 500);
    const [own] = await discoverAll(agent, [lastCapability], { similarityMin: 0, among: [did], filter });
    return own !== undefined && own.hits.length > 0;
  });
  if ((await Promise.all(checks)).includes(false)) return [];

  const unserved = nearest.map(async ({ skill: step, hits }) => {
    const typed = hits.filter(({ record }) => isTypedRecord(record));
    const served = (offered.find(({ skill }) => skill === step)?.hits ?? [])
      .filter((hit) => !typed.some((one) => one.agent === hit.agent && one.capability === hit.capability))
      .map(({ factors }) => factors.similarity);
    const fitsBy = (factor: number) =>
      typed.filter(({ factors }) => factors.similarity > factor * Math.max(0, ...served));
    const better = fitsBy(fitFactors.rival);
    if (better.length === 0) return [];

    // A skill that is hidden from LLMs, or from this requester, is not among the tools.
    const tools = await matchTools(agent, [step], {
      limit: hitsMax,
      forLlm: true,
      signal: init.signal,
      replyMs,
    });
    const tool = tools.find(({ name }) => better.some(({ capability }) => capability === name));
    const isDoubtful = !fitsBy(fitFactors.clear).some(({ capability }) => capability === tool?.name);
    return tool === undefined ? [] : { step, tool, isDoubtful };
  });
  return (await Promise.all(unserved)).flat();
}

/** The nearest skill for each clause of a request that nobody has taken. */
export async function findFittingSkills(
  agent: Agent,
  { query, signal }: AskInit,
): Promise<readonly UnservedStep[]> {
  const clauses = listClauses(query);
  const found = (clauses.length > 0 ? clauses : [query]).map(async (step) => {
    const [tool] = await matchTools(agent, [step], { limit: 1, similarityMin: fitMin, signal, replyMs });
    return tool === undefined ? [] : { step, tool };
  });
  return (await Promise.all(found)).flat();
}

/** One sentence for each skill that clearly fits. */
export function describeUnserved(steps: readonly UnservedStep[]): readonly string[] {
  const clear = steps.filter(({ isDoubtful }) => isDoubtful !== true);
  return [...Map.groupBy(clear, ({ tool }) => tool.id).values()].map(([first]) => {
    const { step, tool } = first!;
    return `${tool.id} may fit "${oneLine(step, 80)}", but only an LLM that calls tools can choose it for you. To call it yourself: ${describeToolCommand(tool)}`;
  });
}
