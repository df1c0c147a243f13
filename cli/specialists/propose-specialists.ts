/** `agent serve --propose`: drafts an agent for each subject with many unmet requests, and lets the operator decide. */
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { proposerName } from '../../apps/jobs/cache/report-request.ts';
import { readSaved } from '../../apps/llm/agent-file/read-agent-file.ts';
import type { EvalCase } from '../../apps/scores/index.ts';
import { actOnlyForOthers, reasonOf } from '../../client/connection/index.ts';
import { askPerson, connectAgent, createAgentKey } from '../../client.ts';
import { createWordSimilarity, followAddress, type NodeAccess } from '../../node/internal.ts';
import { draftSpecialist } from './draft-specialist.ts';
import { belongsTo, findSubject } from './find-subject.ts';
import { openProposalFile, type Specialist } from './proposal-file.ts';
import { watchUnmet } from './watch-unmet.ts';

export interface ProposeInit {
  readonly folder: string;
  readonly nodes: readonly NodeAccess[];
  readonly cases: readonly EvalCase[];
  /** A specialist without work for this long is proposed for removal. */
  readonly unusedMs: number;
  readonly note: (line: string) => void;
}

const reviewMsMax = 600_000;
/** Each draft costs LLM calls, so none is written while this many wait. */
const proposedMax = 10;

export async function proposeSpecialists({ folder, nodes, cases, unusedMs, note }: ProposeInit) {
  const { state, save } = openProposalFile(folder);
  const similarity = createWordSimilarity();
  const stopped = new AbortController();
  const { signal } = stopped;
  const asking = new Set<Specialist>();
  const pathOf = (name: string, suffix = '') => resolve(folder, `${name}.yaml${suffix}`);
  const report = (problem: unknown) =>
    void (signal.aborted || note(`A proposal failed. ${reasonOf(problem)}`));

  const key = await createAgentKey();
  const agent = await connectAgent({
    nodes: nodes.map(followAddress),
    name: proposerName,
    key,
    reachMs: 5_000,
    reconnectMs: Infinity,
  });
  // A draft serves everybody, so it must not be made from the operator's private folders.
  actOnlyForOthers(agent);

  async function count(request: string): Promise<void> {
    if (
      signal.aborted ||
      state.specialists.some(({ requests }) => belongsTo(request, requests, similarity))
    ) {
      return;
    }
    state.unmet = [...state.unmet.filter((unmet) => unmet.request !== request), { request, at: Date.now() }];
    save();

    const requests = findSubject(
      request,
      state.unmet.map((unmet) => unmet.request),
      similarity,
    );
    if (requests === undefined) {
      return note(
        `Unmet requests so far: ${state.unmet.length}. A proposal needs more than ten on one subject.`,
      );
    }
    if (asking.size >= proposedMax) return note(`No draft is written while ${proposedMax} proposals wait.`);

    note(`Drafting a specialist from ${requests.length} similar requests …`);
    const known = cases.filter(({ ask }) => belongsTo(ask, requests, similarity));
    const draft = await draftSpecialist(agent, { folder, requests, cases: known, signal });
    let { name } = draft;
    for (
      let number = 2;
      ['', '.proposed', '.removed'].some((end) => existsSync(pathOf(name, end)));
      number++
    ) {
      name = `${draft.name}${number}`;
    }

    writeFileSync(pathOf(name, '.proposed'), draft.text, { flag: 'wx' });
    state.unmet = state.unmet.filter((unmet) => !requests.includes(unmet.request));
    state.specialists.push({ name, requests, trial: draft.trial, state: 'proposed', at: Date.now() });
    review();
  }

  async function isApproved(question: string, opinions = {}): Promise<boolean> {
    note(`${question} Answer with "ampmesh approvals".`);
    return (await askPerson(agent, { question, opinions, signal })).verdict === 'approve';
  }

  async function askToStart({ name, requests, trial }: Specialist): Promise<Specialist['state']> {
    const file = pathOf(name, '.proposed');
    if (!existsSync(file)) return existsSync(pathOf(name)) ? 'running' : 'ended';

    const question = `Start the specialist ${name}? ${requests.length} similar requests found nobody or were rated bad.`;
    if (
      await isApproved(question, { trial, file, draft: readSaved(file, 'The draft').trimEnd().split('\n') })
    ) {
      if (existsSync(pathOf(name))) throw new Error(`${pathOf(name)} exists, so ${file} was not started.`);
      renameSync(file, pathOf(name));
      return 'running';
    }
    rmSync(file, { force: true });
    return 'ended';
  }

  async function askToRemove({ name, at }: Specialist): Promise<Specialist['state']> {
    if (!existsSync(pathOf(name))) return 'ended';
    if (
      !(await isApproved(
        `Remove the specialist ${name}? It has had no work since ${new Date(at).toISOString().slice(0, 10)}.`,
      ))
    ) {
      return 'running';
    }

    renameSync(pathOf(name), pathOf(name, '.removed'));
    return 'ended';
  }

  async function decide(specialist: Specialist): Promise<void> {
    specialist.state = await (specialist.state === 'proposed' ? askToStart : askToRemove)(specialist);
    specialist.at = Date.now();
    save();
  }

  function review(): void {
    save();
    for (const specialist of state.specialists) {
      const isUnused = specialist.state === 'running' && Date.now() - specialist.at > unusedMs;
      const isOpen = isUnused || specialist.state === 'proposed';
      if (asking.has(specialist) || !isOpen) continue;

      asking.add(specialist);
      void decide(specialist)
        .catch(report)
        .finally(() => asking.delete(specialist));
    }
  }

  // One request at a time, so that a subject gets one draft.
  let turn = Promise.resolve();
  function enqueue(step: () => void | Promise<void>): void {
    turn = turn.then(step).catch(report);
  }

  watchUnmet(agent, (request) => enqueue(() => count(request)));
  const timer = setInterval(() => enqueue(review), Math.min(reviewMsMax, unusedMs));
  enqueue(review);
  note('Counting the requests that find nobody or are rated bad, to propose specialists.');

  return {
    noteWork(name: string): void {
      for (const specialist of state.specialists) if (specialist.name === name) specialist.at = Date.now();
    },

    /** Withdraws the open questions. The next start asks them again. */
    async stop(): Promise<void> {
      clearInterval(timer);
      stopped.abort();
      await new Promise(setImmediate);
      await agent.flush();
      agent.close();
      save();
    },
  };
}
