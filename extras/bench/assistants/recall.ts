/** Recall and hints on duplicate bug reports, with the notes in eight shared folders or in the graph. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { wilsonInterval } from '../../../analysis/intervals.ts';
import { type Agent, openMemory } from '../../../client.ts';
import { chooseNotes } from '../../../server/assistants/notes/choose-notes.ts';
import { leadMin, listQueries, measureLead } from '../../../server/assistants/notes/hint-rule.ts';
import { digestOf } from '../../../server/assistants/notes/lesson.ts';
import { toClaim } from '../../../server/assistants/notes/lesson-claims.ts';
import { recall } from '../../../server/assistants/notes/recall.ts';
import type { startOwnerMesh } from '../documents/owner-mesh.ts';
import { atLeast, atMost, type BenchPart, round } from '../report.ts';

interface Report {
  readonly id: string;
  readonly text: string;
  readonly owner?: number;
  readonly match?: string | null;
}

interface RecallBenchInit {
  readonly place: 'folders' | 'graph';
  readonly countMax: number | undefined;
  readonly progress: ((line: string) => void) | undefined;
}

interface Outcome {
  readonly isRepeat: boolean;
  readonly isInTopThree: boolean;
  readonly isFirst: boolean;
  readonly lead: number;
}

const foldCount = 5;
/** The threshold of each fold lets this share of the other folds' unmatched queries through. */
const trainedFalseShare = 0.015;

export async function measureRecall(
  mesh: Awaited<ReturnType<typeof startOwnerMesh>>,
  data: string,
  { place, countMax, progress }: RecallBenchInit,
): Promise<BenchPart> {
  const readLines = (name: string) =>
    readFileSync(join(data, name), 'utf8').trim().split('\n').slice(0, countMax);
  const readReports = (name: string): Report[] =>
    readLines(name)
      .map((line) => JSON.parse(line))
      .map((one) => ({ ...one, text: `${one.title}\n\n${one.body}` }));
  const notes = readReports('notes.jsonl');
  const digests = new Map(notes.map(({ id, text }) => [id, digestOf(text)]));
  const agent = await mesh.attach('reader');

  async function measure(name: string, folders: readonly string[]): Promise<BenchPart> {
    async function search(query: string | undefined) {
      if (query === undefined) return [];
      const found = await recall(agent, query, { workspace: { root: mesh.folder }, folders });
      if (found.gaps.length > 0) throw new Error(found.gaps.join(' '));
      return found.notes;
    }

    const outcomes: Outcome[] = [];
    for (const { text, match } of readReports('queries.jsonl')) {
      const wanted = digests.get(match ?? '');
      const [query] = listQueries(text);
      const found = await search(query ?? text);
      const scores = found.map(({ id, score }) => `${id}=${score.toFixed(3)}${id === wanted ? '*' : ''}`);
      progress?.(`${match === null ? 'new' : 'repeat'}: ${scores.join(' ')}`);
      outcomes.push({
        isRepeat: match !== null,
        isInTopThree: chooseNotes(query ?? text, found)
          .slice(0, 3)
          .some(({ id }) => id === wanted),
        isFirst: wanted !== undefined && found[0]?.id === wanted,
        lead: query === undefined ? 0 : measureLead(found),
      });
    }

    let promptHints = 0;
    for (const prompt of readLines('prompts.txt'))
      if (measureLead(await search(listQueries(prompt)[0])) >= leadMin) promptHints += 1;
    return summarise(name, outcomes, promptHints);
  }

  if (place === 'graph') {
    await publish(agent, notes);
    return measure(place, []);
  }

  const owners = [...Map.groupBy(notes, (note) => `owner-${note.owner}`)].map(async ([owner, own]) => {
    const folder = join(mesh.folder, owner);
    mkdirSync(folder);
    for (const { text } of own) writeFileSync(join(folder, `lesson-${digestOf(text)}.md`), text);
    return (await mesh.share(owner, folder)).agent.did;
  });
  return measure(place, await Promise.all(owners));
}

async function publish(agent: Agent, notes: readonly Report[]): Promise<void> {
  for (const { text } of notes) await openMemory(agent, 'commons').claim(toClaim(digestOf(text), text));
  // The node embeds in the background, and reports its progress only in replies.
  while ((await agent.query('graph', 'lesson', { space: 'commons' })).explain?.pendingEmbeddings)
    await sleep(500);
}

function summarise(name: string, outcomes: readonly Outcome[], promptHints: number): BenchPart {
  const thresholds = Array.from({ length: foldCount }, (_, fold) => {
    const leads = outcomes
      .filter((one, at) => at % foldCount !== fold && !one.isRepeat)
      .map(({ lead }) => lead);
    return leads.sort((a, b) => b - a)[Math.floor(leads.length * trainedFalseShare)] ?? leadMin;
  });
  const judged = outcomes.map((one, at) => ({ ...one, isHinted: one.lead > thresholds[at % foldCount]! }));
  const figures: Record<string, number> = {
    [`${name}: lowest threshold`]: round(Math.min(...thresholds)),
    [`${name}: highest threshold`]: round(Math.max(...thresholds)),
  };

  function record(
    label: string,
    ofRepeats: boolean,
    holds: (one: (typeof judged)[number]) => boolean,
  ): number {
    const group = judged.filter(({ isRepeat }) => isRepeat === ofRepeats);
    const share = group.filter(holds).length / group.length;
    const { low, high } = wilsonInterval(share, group.length);
    figures[`${name}: ${label}`] = round(share);
    figures[`${name}: ${label}, low`] = round(low);
    figures[`${name}: ${label}, high`] = round(high);
    return share;
  }

  const goals = [
    atLeast(
      `${name}: recall@3`,
      record('recall@3', true, (one) => one.isInTopThree),
      0.75,
    ),
    atLeast(
      `${name}: right hints`,
      record('right hints', true, (one) => one.isHinted && one.isFirst),
      0.2,
    ),
    atMost(
      `${name}: false hints`,
      record('false hints', false, (one) => one.isHinted),
      0.03,
    ),
    atMost(`${name}: hints for everyday prompts`, promptHints, 0),
  ];
  record('wrong hints for repeats', true, (one) => one.isHinted && !one.isFirst);
  record('right hints as shipped', true, (one) => one.lead >= leadMin && one.isFirst);
  record('false hints as shipped', false, (one) => one.lead >= leadMin);
  return { figures, goals };
}
