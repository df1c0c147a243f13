/** Describes the LLM responses of an experiment: their tokens and cost, and how many were replayed, cut off or empty. */
import { countOf } from '../../protocol/formatting/count-of.ts';
import type { CallUsage } from '../llm/index.ts';
import type { RunResult } from './model.ts';

type Runs = readonly { readonly result: Pick<RunResult, 'responses'> }[];

export interface LlmUsage extends CallUsage {
  readonly calls: number;
}

/** The usage of an experiment's distinct calls, whether they were new or replayed. `undefined` if it has none. */
export function findUsage(runs: Runs): LlmUsage | undefined {
  const calls = new Map(runs.flatMap(({ result }) => Object.entries(result.responses?.usage ?? {})));
  return calls.size === 0 ? undefined : sumUsage([...calls.values()]);
}

/** The cost is `null` unless every call has one. */
export function sumUsage(calls: readonly CallUsage[]): LlmUsage {
  const sum = (name: keyof CallUsage) => calls.reduce((total, call) => total + (call[name] ?? 0), 0);
  return {
    calls: calls.length,
    tokens: sum('tokens'),
    inputTokens: sum('inputTokens'),
    outputTokens: sum('outputTokens'),
    cost: calls.some(({ cost }) => cost === null) ? null : sum('cost'),
  };
}

export function describeUsage({ calls, tokens, inputTokens, outputTokens, cost }: LlmUsage): string {
  const show = (count: number) => count.toLocaleString('en-US');
  const used =
    tokens === 0 && calls > 0
      ? 'with no token counts from the server'
      : `${show(tokens)} tokens (${show(inputTokens)} in, ${show(outputTokens)} out)`;
  const money =
    cost === null
      ? 'For the cost, give each LLM a `price`.'
      : `Cost: $${cost >= 1 ? cost.toFixed(2) : Number(cost.toPrecision(2))}.`;
  return `${show(calls)} distinct call${calls === 1 ? '' : 's'}, ${used}. ${money}`;
}

/**
 * Returns one sentence per recording. The counts differ between repetitions, so they must stay out of the results.
 * @param newIds the requests that this command sent to an LLM
 */
export function describeReplay(runs: Runs, newIds: ReadonlySet<string>): readonly string[] {
  return listRecordings(runs).map(({ path, states }) => {
    const newCount = [...states.keys()].filter((id) => newIds.has(id)).length;
    return `Distinct LLM calls: ${states.size - newCount} replayed from ${path}, ${newCount} new.`;
  });
}

/** Warns of responses that were cut off or empty. */
export function describeBadResponses(runs: Runs): readonly string[] {
  return listRecordings(runs).flatMap(({ path, states }) => {
    const warn = (state: string, rest: string) => {
      const count = [...states.values()].filter((candidate) => candidate === state).length;
      if (count === 0) return [];
      return `${count} of ${countOf(states.size, 'distinct LLM response')} ${count === 1 ? 'was' : 'were'} ${rest}`;
    };
    return [
      warn(
        'cut-off',
        `cut off at a token limit, which can lower accuracy. Raise \`maxTokens\` in the call or the agent file. If the limit is the server's, raise it there and delete ${path}, or later runs replay these responses.`,
      ),
      warn(
        'empty',
        `empty. Check the LLM server, and then delete ${path}, or later runs replay these responses.`,
      ),
    ].flat();
  });
}

/** Warns of typed replies that did not fit their type. A reply that several runs used counts once. */
export function describeInvalidReplies(runs: Runs): string | undefined {
  const typed = new Map(runs.flatMap(({ result }) => Object.entries(result.responses?.validity ?? {})));
  const count = [...typed.values()].filter((isValid) => !isValid).length;
  if (count === 0) return undefined;
  const effect =
    count === typed.size
      ? 'The agents used only their fallbacks for these calls, so the results are probably invalid.'
      : 'Such a reply is sampled again or rejected, which can bias the result.';
  return `${count} of ${typed.size} distinct typed LLM replies did not fit their type. ${effect} See \`isValid\` in calls.jsonl.`;
}

/** A response that several runs used counts once. */
function listRecordings(runs: Runs) {
  const used = runs.flatMap(({ result }) => result.responses ?? []);
  return [...Map.groupBy(used, ({ path }) => path)].map(([path, own]) => ({
    path,
    states: new Map(own.flatMap(({ states }) => Object.entries(states))),
  }));
}
