/** One question for every matching file. The members divide the files by traces, and each reads its own at their owners. */
import * as z from 'zod';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import { type Batch, type Evidence, type Gap, itemsMax } from '../../../../protocol/job/messages.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import {
  checkCitations,
  type DocumentTool,
  describeLimits,
  filterShape,
  labelOf,
  listDocuments,
  listLimits,
  readDocument,
  toEvidence,
  withFilter,
} from '../../../documents/client/index.ts';
import { readWindow } from '../calling/fit-context-window.ts';
import { digestJson } from '../journal.ts';
import { countTokens } from '../prompt.ts';
import { fitsWindow } from '../team/attachments.ts';
import {
  type ItemWork,
  isNothing,
  listResults,
  nothingFound,
  untilItemsDone,
  workOnItems,
} from '../team/items.ts';
import { type Member, postNote, teamOf } from '../team/member.ts';
import { askOwnersFor, passageTokens } from './document-access.ts';
import type { Notebook } from './notebook.ts';

/** A section fills at most half of the lead's context window. Longer ones are read less carefully. */
const sectionPassagesMax = 24;
/** The lead reads a few short files itself. A call for each would cost more than it saves. */
const copyMax = { sections: 32, tokens: 400 };
const labelTokens = 60;
const shape = {
  question: z.string().min(1).max(2_000).describe('about one file; say which facts to give'),
  ...filterShape,
};

export function createAskEach(member: Member, notebook: Notebook): DocumentTool<typeof shape> {
  return {
    description:
      'Ask one question of every matching shared file. The team reads each file whole. Filter to save time.',
    shape,
    async run({ question, ...filter }, context) {
      const list = await listDocuments(context.agent, withFilter(context, filter));
      const limits = listLimits(list);
      const fitting = Math.floor((await readWindow(member.init)) / 2 / passageTokens);
      const files = list.files.map(({ agent, name, file, passageCount }) => ({
        owner: agent,
        name,
        file,
        passageCount,
      }));
      const sectionPassages = Math.max(1, Math.min(sectionPassagesMax, fitting));
      const count = listSections({ files, sectionPassages }).length;
      if (count === 0) return { sources: [], notes: ['No file matches.', ...describeLimits(list)], limits };
      if (count > itemsMax || list.matchCount > files.length) {
        throw new Error(`${list.matchCount} files match, with more than ${itemsMax} sections. Use a filter.`);
      }
      let left = context.passagesMax * passageTokens;
      const shareTokens = count > copyMax.sections ? 0 : Math.max(0, Math.floor(left / count) - labelTokens);
      const copyTokens = Math.min(copyMax.tokens, shareTokens);
      const id = digestJson([question, files]).slice(0, 10);
      const batch = { id, question, files, sectionPassages, copyTokens };
      member.job.direct?.requireSpace();
      // An earlier lead may have asked the same.
      if (!teamOf(member).batches.some((batch) => batch.id === id)) await postNote(member, { batch });
      await untilItemsDone(member, { batch: batch.id, count }, context.signal!);
      const batchFindings = listFindings(member, batch);
      const sources = batchFindings.filter((source) => {
        left -= countTokens(labelOf(source) + source.text) + 8;
        return left >= 0;
      });
      for (const [at, foundEntry] of batchFindings.entries()) {
        const { by, owner, file, place } = foundEntry;
        const key = digestJson([question, owner, place]);
        const isSeen = at < sources.length || notebook.cut[key] === null;
        notebook.cut[key] = isSeen ? null : { by, owner, file, digest: digestSource(foundEntry) };
      }
      const { readCount, unread } = measureBatch(member, batch);
      const cut = `Only ${sources.length} of ${batchFindings.length} results for “${oneLine(question, 100)}” fitted into the LLM’s context window.`;
      const overflow = sources.length < batchFindings.length ? [cut] : [];
      const rest =
        overflow.length === 0
          ? 'Those read but not shown have nothing on the question.'
          : `Ask the same question with a filter for the results of ${describeFiles(batchFindings.slice(sources.length))}.`;
      const summary = `Read ${readCount} of ${countOf(files.length, 'file')}. ${rest}`;
      const failed = unread.length === 0 ? [] : [`Not read: ${oneLine(unread.join('; '), 1_000)}`];
      return {
        sources,
        notes: [summary, ...failed, ...overflow, ...describeLimits(list)],
        limits: [...overflow, ...limits],
      };
    },
  };
}

const digestSource = ({ by, place = '', text }: Evidence) => digestJson([by, place, text]);

function describeFiles(results: readonly Pick<Evidence, 'by' | 'file'>[]): string {
  const names = [...new Set(results.map(({ by, file }) => `${by}: ${file}`))];
  return oneLine(`${countOf(names.length, 'file')}: ${names.join('; ')}`, 500);
}

/** Names the files whose results were cut, unless the LLM got the result from another call or read the whole file. */
export function listCutGaps({ cut, sources }: Notebook): readonly Gap[] {
  const seen = new Set(sources.map(digestSource));
  const lost = Object.values(cut)
    .flatMap((passages) => passages ?? [])
    .filter(({ owner, file, digest }) => {
      const read = sources.filter(
        (source) => source.owner === owner && source.file === file && source.passageCount,
      );
      return !seen.has(digest) && read.length < (read[0]?.passageCount ?? 1);
    });
  const reason = 'the results did not fit into the LLM’s context window';
  return lost.length === 0 ? [] : [{ text: describeFiles(lost), reason }];
}

/** Every member computes the same list. */
function listSections({ files, sectionPassages }: Pick<Batch, 'files' | 'sectionPassages'>) {
  return files.flatMap((file) => {
    const count = Math.min(itemsMax + 1, Math.ceil(file.passageCount / sectionPassages));
    return Array.from({ length: count }, (_, at) => ({
      ...file,
      offset: at * sectionPassages,
      part: count > 1 ? `, part ${at + 1} of ${count}` : '',
    }));
  });
}

function listFindings(member: Member, batch: Batch): readonly Evidence[] {
  const results = listResults(member, batch.id);
  return listSections(batch).flatMap(({ owner, name, file, part }, at) => {
    const { text, context, notices, unverified } = results.get(at) ?? { text: nothingFound };
    return isNothing(text)
      ? []
      : { by: name, owner, file, place: `${oneLine(file, 200)}${part}`, text, context, notices, unverified };
  });
}

/** Counts the files of which every section has a result. */
export function measureBatch(member: Member, batch: Batch) {
  const results = listResults(member, batch.id);
  const missing = listSections(batch).filter((_, at) => !results.has(at));
  const unread = [...new Set(missing.map(({ name, file }) => `${name}: ${file}`))];
  return { readCount: batch.files.length - unread.length, unread };
}

/** Works on each batch that a lead posts, until the job ends. */
export function serveBatches(member: Member): void {
  const begun = new Set<string>();
  member.job.onChange(() => {
    for (const batch of teamOf(member).batches.filter(({ id }) => !begun.has(id))) {
      begun.add(batch.id);
      workOnItems(member, batch.id, async () => toWork(member, batch)).catch(member.job.onProblem);
    }
  });
}

function toWork(member: Member, batch: Batch): ItemWork {
  const sections = listSections(batch).slice(0, itemsMax);
  return {
    count: sections.length,
    async run(index, write) {
      const { owner, file, offset, part, passageCount } = sections[index]!;
      const { agent, ...access } = askOwnersFor(member);
      const request = { owner, file, offset, limit: batch.sectionPassages };
      const { passages, matchCount } = await readDocument(agent, request, {
        ...access,
        signal: member.job.signal,
      });
      if (matchCount !== passageCount) throw new Error(`${file} changed while it was read`);
      const { context, notices } = toEvidence({
        ...passages[0]!,
        heading: undefined,
        parentHeadings: undefined,
      });
      const label = `${file}${part} (${context})`;
      const text = passages.map((passage) => passage.text).join('\n');
      if (countTokens(text) <= (batch.copyTokens ?? 0)) return { text, context, notices };
      const blocks = [
        `You read one file for a colleague; others read the rest. Answer from this file alone, briefly, with its exact names, numbers and dates. If it has nothing on the question, write only ${nothingFound}.`,
        { label: 'question', text: batch.question },
        { label, text },
      ];
      if (!(await fitsWindow(member, blocks))) {
        throw new Error('a section exceeds the context window of its LLM');
      }
      const result = await write(blocks);
      const faults = checkCitations(result, {
        sources: [`${label}\n${text}`],
        background: [batch.question],
        needsCitations: false,
      });
      const unverified = faults
        .flatMap(({ claims }) => claims)
        .slice(0, 64)
        .map((claim) => oneLine(claim, 1_000));
      return { text: result, context, notices, ...(unverified.length > 0 && { unverified }) };
    },
  };
}
