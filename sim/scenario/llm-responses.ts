/** Describes the LLM responses of an experiment: how many were replayed, and how many were cut off or empty. */
import { countOf } from '../../protocol/count-of.ts';
import type { RunResult } from './model.ts';

type Runs = readonly { readonly result: Pick<RunResult, 'responses'> }[];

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
      const count = [...states.values()].filter((one) => one === state).length;
      if (count === 0) return [];
      return `${count} of ${countOf(states.size, 'distinct LLM response')} ${count === 1 ? 'was' : 'were'} ${rest}`;
    };
    return [
      warn(
        'cut-off',
        `cut off at a token limit, which can lower accuracy. Raise \`maxTokens\` in the agent file. If the limit is the server's, raise it there and delete ${path}, or later runs replay these responses.`,
      ),
      warn(
        'empty',
        `empty. Check the LLM server, and then delete ${path}, or later runs replay these responses.`,
      ),
    ].flat();
  });
}

/** A response that several runs used counts once. */
function listRecordings(runs: Runs) {
  const used = runs.flatMap(({ result }) => result.responses ?? []);
  return [...Map.groupBy(used, ({ path }) => path)].map(([path, own]) => ({
    path,
    states: new Map(own.flatMap(({ states }) => Object.entries(states))),
  }));
}
