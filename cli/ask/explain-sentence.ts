/** `ampmesh why "a sentence"`: from a sentence of the last answer to its claims and their sources. */
import { wordSimilarity } from '../../protocol/attention/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { block, json, print } from '../terminal/screen.ts';
import { describeFacts, listRelated } from './describe-facts.ts';
import { type EarlierJob, readEarlierJob } from './earlier-job.ts';

/** An uncited source is shown when it shares this much of the sentence's words. */
const similarityMin = 0.5;

/** @throws AmpError AMP-1403 when the answer has no such words */
export function traceSentence({ answer, team }: EarlierJob, words: string) {
  const fold = (text: string) =>
    text
      .toLowerCase()
      .replaceAll(/[\s*_`]+/g, ' ')
      .trim();
  // A citation after the full stop belongs to the sentence before it.
  const joined = answer.replaceAll(/([.!?。])((?: ?\[\d+\])+)/g, '$2$1');
  const sentences = [...new Intl.Segmenter(undefined, { granularity: 'sentence' }).segment(joined)].map(
    ({ segment }) => segment.trim(),
  );
  const bare = (text: string) => fold(text.replaceAll(/ ?\[[\d, ]+\]/g, ''));
  const sentence =
    sentences.find((sentence) => bare(sentence).includes(bare(words))) ??
    sentences.find((sentence) => bare(sentence) !== '' && bare(words).includes(bare(sentence)));
  if (sentence === undefined) {
    throw new AmpError('AMP-1403', `The last answer does not contain "${oneLine(words, 100)}".`);
  }
  const numbers = [...sentence.matchAll(/\[([\d, ]+)\]/g)].flatMap((match) =>
    match[1]!.split(',').map(Number),
  );
  const all = team?.sources ?? [];
  const cited = all.filter(({ number }) => numbers.includes(number));
  const sources =
    cited.length > 0 ? cited : all.filter(({ text }) => wordSimilarity(sentence, text) >= similarityMin);
  return { sentence, writtenBy: team?.leads.at(-1), isCited: cited.length > 0, sources };
}

export function explainSentence(words: string, out: string, isJson: boolean): void {
  const job = readEarlierJob(out);
  const traced = traceSentence(job, words);
  const { facts = [] } = job.team ?? {};
  if (isJson) return print(json({ ...traced, facts, job: job.job, space: job.space }));
  const { sentence, writtenBy, isCited, sources } = traced;
  print(sentence);
  if (writtenBy === undefined) {
    return print(`No LLM wrote it. For the messages that led to it: ampmesh why ${job.job}`);
  }
  if (sources.length === 0) {
    print(`${writtenBy} wrote it, and cites no source for it.`);
  } else {
    print(
      isCited
        ? `${writtenBy} wrote it, and cites:`
        : `${writtenBy} wrote it without a citation. These sources have similar words:`,
    );
  }
  const positions = sources.map(({ by, text }) =>
    facts.findIndex((fact) => fact.by === by && fact.text === text),
  );
  // A pooled fact is in the job's brief. The fact reaches the knowledge graph only if the team votes on it.
  const claims = sources.map(({ claim }, at) => (positions[at]! < 0 ? claim : undefined));
  for (const [at, { number, by, place, text }] of sources.entries()) {
    const placeSuffix = place === undefined ? '' : `: ${place}`;
    const claimSuffix = claims[at] === undefined ? '' : `, claim ${claims[at]}`;
    print(`[${number}] ${by}${placeSuffix}${claimSuffix}`, block(text, '  │ '));
  }
  const related = listRelated(facts, positions);
  if (related.size > 0) {
    print(
      '',
      'Each fact was found through the one that it stands under:',
      oneLine(job.intent, 200),
      ...describeFacts(facts, related),
    );
  }
  if (claims.some((claim) => claim !== undefined)) {
    print(`Support and disputes: ampmesh graph query --space ${job.space}`);
  }
}
