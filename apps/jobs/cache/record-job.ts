/** Records a running job in its space's knowledge graph: goal, pooled facts, requirements, proposals, concerns and outcome. */

import type { Agent } from '../../../client/connection/index.ts';
import { type Claim, openMemory } from '../../../client/graph/index.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { composeAnswer, readableText } from '../answer/index.ts';
import type { JobLog, JobResult } from '../job/index.ts';
import type { GivenClaim } from './known-claims.ts';

/** The maximum length of each recorded text. The full text stays in the space entry that `evidence` names. */
const textCharsMax = 1_000;
/** Changes are batched for this long, because a batch costs the node little more than a single write. */
const gatherMs = 500;

/**
 * Starts recording. Returns a function that records the outcome and resolves once all is on disk. @throws AmpError if
 * the node rejects a write.
 */
export function recordJob(
  agent: Agent,
  space: JobLog,
  known: readonly GivenClaim[],
): (result?: JobResult) => Promise<void> {
  const memory = openMemory(agent, space.id);
  /** Each write by its name. The promise resolves with the error if the write failed. */
  const writes = new Map<string, Promise<unknown>>();
  let timer: ReturnType<typeof setTimeout> | undefined;

  function once(name: string, write: () => Promise<unknown>): void {
    if (!writes.has(name)) {
      writes.set(
        name,
        write().then(
          () => undefined,
          (error: unknown) => error,
        ),
      );
    }
  }

  function claim(id: string, type: Claim['type'], text: string, more: Partial<Claim> = {}): void {
    once(id, () =>
      memory.claim({ id, type, text: text.slice(0, textCharsMax).toWellFormed() || id, ...more }),
    );
  }

  function relate(from: string, kind: string, to: string): void {
    once(`${from} ${kind} ${to}`, () => memory.relate(kind, `${agent.did}/${from}`, `${agent.did}/${to}`));
  }

  function write(view: JobView): void {
    claim('goal', 'goal', view.goal);
    for (const [at, knownEntry] of known.entries()) {
      claim(`known-${at}`, 'hypothesis', knownEntry.text, { tags: ['known'], evidence: [knownEntry.id] });
    }
    for (const [at, { text, by, place, holder, clue, disputes }] of (view.team?.facts ?? []).entries()) {
      const evidence = [oneLine(place === undefined ? by : `${by}: ${place}`, 200)];
      claim(`fact-${at}`, 'hypothesis', text, {
        tags: ['pooled'],
        evidence,
        ...(holder && { participants: [holder] }),
      });
      relate(`fact-${at}`, 'about', clue === undefined ? 'goal' : `fact-${clue}`);
      if (disputes !== undefined) relate(`fact-${at}`, 'contradicts', `fact-${disputes}`);
    }
    for (const contribution of view.contributions) {
      claim(contribution.id, 'solution', readableText(contribution.content), {
        tags: [contribution.type],
        participants: [contribution.author],
        evidence: [contribution.id],
      });
      if (contribution.supersededBy !== undefined) {
        relate(contribution.supersededBy, 'supersedes', contribution.id);
      }
    }
    for (const [at, requirement] of view.requirements.entries()) {
      claim(`part-${at}`, 'requirement', requirement.text);
      if (requirement.state === 'met') {
        for (const by of requirement.contributions) relate(by, 'meets', `part-${at}`);
      }
    }
    for (const concern of view.concerns) {
      claim(concern.id, 'question', readableText(concern.content), {
        tags: ['concern', concern.severity],
        participants: [concern.author],
        evidence: [concern.id],
      });
      for (const about of concern.about) relate(concern.id, 'about', about);
      if (concern.closedBy !== undefined) relate(concern.closedBy, 'answers', concern.id);
    }
  }

  const stop = space.onChange(() => {
    timer ??= setTimeout(() => {
      timer = undefined;
      if (space.isStored) write(space.view());
    }, gatherMs);
  });

  return async (result) => {
    stop();
    clearTimeout(timer);
    if (result?.space !== space.id) return;
    write(result.view);
    const { text, open } = composeAnswer(result);
    claim('result', 'solution', text, { tags: ['result', result.end] });
    if (result.end === 'complete') relate('result', 'solves', 'goal');
    for (const at of known.keys()) relate('result', 'depends-on', `known-${at}`);
    for (const [at, line] of open.entries()) claim(`learned-${at}`, 'gap', line, { tags: ['learned'] });
    const failure = (await Promise.all(writes.values())).find((error) => error !== undefined);
    if (failure !== undefined) throw failure;
  };
}
