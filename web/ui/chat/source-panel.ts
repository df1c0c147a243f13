/** A cited passage in its page or section, read from its owner with the user's own permissions. */
import { h } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import {
  correctionPrefix,
  type Passage,
  type readDocument,
  withdrawnNotice,
} from '../../../apps/documents/client/index.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import { viewLink } from '../explore/record-list.ts';
import { RecordView } from '../explore/record-view.ts';
import { viewOfEvidence } from '../explore/view.ts';
import { saveAs } from '../parts/agent-files.ts';
import { icon, iconButton, labelledButton } from '../parts/icons.ts';
import { asJson, callNode } from '../parts/node-calls.ts';
import { button, div, failure, h3, para, small, span, tag } from '../parts/tags.ts';
import { actInChat } from './chat-calls.ts';
import { PdfView } from './pdf-view.ts';

interface SourceProps {
  /** With an empty `text`, the file is shown from its start. */
  readonly source: Evidence;
  /** The words of the answer that cite it. */
  readonly claim: string;
  /** The private sources of the answer. The answer's query may quote them. */
  readonly label?: string | undefined;
  onClose(): void;
}

interface Reading {
  readonly passages?: readonly Passage[];
  readonly hasOriginal?: boolean | undefined;
  readonly isCut?: boolean;
  /** The passages begin at the start of the file. */
  readonly isWhole?: boolean;
  readonly error?: string;
}

/** The lines before a cited one that are read for context, and the reads that look for a passage without a position. */
const linesBefore = 40;
const readsMax = 20;

export function nameSource({ by, place, file, page, version }: Evidence) {
  if (file === undefined) return { title: place ?? by, where: place === undefined ? 'Agent' : by };
  if (version?.startsWith(correctionPrefix)) {
    return { title: file, where: 'Not a document', isCorrection: true };
  }
  const within = page === undefined ? place?.slice(file.length + 2) : `page ${page}`;
  return { title: file.split('/').at(-1)!, where: [by, within].filter(Boolean).join(' · ') };
}

export function SourcePanel({ source, claim, label, onClose }: SourceProps) {
  const { owner, file, page, text, by, version, query } = source;
  const { title, isCorrection } = nameSource(source);
  const view = viewOfEvidence(source);
  const isInFile =
    owner !== undefined && file !== undefined && query === undefined && !isCorrection && !source.isRecord;
  const [isWithdrawn, setWithdrawn] = useState(source.notices?.includes(withdrawnNotice) === true);
  const ref = useRef<HTMLElement>(null);
  const [{ passages, hasOriginal, isCut, isWhole, error }, setReading] = useState<Reading>({});
  const [isOriginalShown, showOriginal] = useState(false);
  const [actionError, setActionError] = useState<string>();
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    ref.current!.focus();
    if (isInFile) readAround(source).then(setReading, ({ message }: Error) => setReading({ error: message }));
    return () => opener?.focus({ preventScroll: true });
  }, []);
  useLayoutEffect(() => {
    (ref.current!.querySelector('mark') ?? ref.current!.querySelector('.cited'))?.scrollIntoView({
      block: 'center',
    });
  }, [passages?.[0]?.text, isOriginalShown]);
  const fetchOriginal = async () => (await callNode('page/original', asJson({ owner, file }))).arrayBuffer();
  const withdraw = () =>
    void actInChat({ act: 'withdraw', note: version!.slice(correctionPrefix.length) }).then(
      () => setWithdrawn(true),
      ({ message }: Error) => setActionError(message),
    );
  const save = () =>
    void fetchOriginal().then(
      (bytes) => saveAs(title, bytes),
      ({ message }: Error) => setActionError(message),
    );
  async function readOn(): Promise<void> {
    const before = isWhole ? passages! : [];
    const { passages: more, matchCount } = await readPassages({ owner, file, offset: before.length });
    setReading({
      passages: [...before, ...more],
      hasOriginal,
      isWhole: true,
      isCut: before.length + more.length < matchCount,
    });
  }
  const readMore = () => void readOn().catch(({ message }: Error) => setActionError(message));
  const isFound =
    passages !== undefined && (text === '' || isWhole || passages.some((passage) => passage.text === text));
  const date = passages?.[0]?.date ?? /\d{4}-\d\d-\d\d/.exec(source.context?.split(', ').at(-1) ?? '')?.[0];
  const facts = {
    [owner ? 'Shared by' : 'From']: by,
    File: file === title ? undefined : file,
    Page: page,
    Date: date,
  };
  const sentences = markSentences(text, claim);
  const cited = para(
    { class: source.isRecord ? 'said cited code' : 'said cited', dir: 'auto' },
    sentences.map((sentence) => (sentence.isMarked ? tag('mark')('', sentence.text) : sentence.text)),
  );
  const tab = (words: string, isOriginal: boolean) =>
    tag('button')(
      {
        class: 'tool',
        'aria-pressed': isOriginal === isOriginalShown,
        onClick: () => showOriginal(isOriginal),
      },
      words,
    );
  return tag('section')(
    {
      ref,
      class: 'source-panel',
      'aria-label': 'Source',
      tabIndex: -1,
      onKeyDown: ({ key }: KeyboardEvent) => key === 'Escape' && onClose(),
    },
    div(
      'source-head',
      div(
        'bar',
        icon('file'),
        tag('h2')('cut grow', title),
        iconButton('close', 'Close the source', onClose),
      ),
      div(
        'facts',
        Object.entries(facts).map(([name, value]) => value && span('', small(name), ' ', value)),
      ),
      hasOriginal &&
        div(
          'bar',
          /\.pdf$/i.test(title) && [tab('Text', false), tab('Original PDF', true)],
          span('grow'),
          labelledButton('download', 'Download', save),
        ),
      view &&
        para(
          '',
          viewLink(
            { ...view, label: view.sql && label },
            '',
            view.sql ? 'Open the query' : 'Open in Explore',
          ),
        ),
      failure(actionError),
    ),
    div(
      { class: 'source-body', tabIndex: 0, role: 'group', 'aria-label': 'Its text' },
      isOriginalShown
        ? h(PdfView, { load: fetchOriginal, page: page ?? 1, passage: text })
        : [
            error !== undefined && para('notice warning', `Only the cited text can be shown. ${error}`),
            passages !== undefined &&
              !isFound &&
              para(
                'notice warning',
                'The file has changed since this answer. This is the text that was cited.',
              ),
            isCorrection &&
              para(
                { class: 'quiet', role: 'status' },
                isWithdrawn
                  ? 'This correction is withdrawn. Later answers will not use it.'
                  : [
                      'This is a person’s correction, not a document. Its author can take it back. ',
                      button('Withdraw', withdraw, 'slight'),
                    ],
              ),
            query && tag('pre')('', query.sql),
            isFound ? drawPassages(passages, text, cited) : text !== '' && cited,
            view?.sql && tag('pre')('', [view.sql, view.merge ?? []].flat().join('\n\n')),
            view?.file && h(RecordView, { view }),
            isFound && isCut && button(isWhole ? 'Show more' : 'Show the whole file', readMore, 'slight'),
            passages?.[0]?.notices?.map((notice) => para('quiet', `${title} ${notice}.`)),
          ],
    ),
  );
}

function drawPassages(passages: readonly Passage[], citedText: string, cited: ReturnType<typeof para>) {
  const citedAt = passages.findIndex(({ text }) => text === citedText);
  return passages.map(({ text, heading, page }, at) => [
    page !== passages[at - 1]?.page && div('page-mark', small(`Page ${page}`)),
    heading !== passages[at - 1]?.heading &&
      heading !== undefined &&
      !text.split('\n')[0]!.includes(heading) &&
      h3('', heading),
    at === citedAt ? cited : para({ class: 'said', dir: 'auto' }, text),
  ]);
}

async function readPassages(read: object): ReturnType<typeof readDocument> {
  return (await callNode('page/files', asJson({ read }))).json();
}

async function readAround({ owner, file, page, line, text }: Evidence): Promise<Reading> {
  const where =
    page === undefined ? line !== undefined && { line: Math.max(1, line - linesBefore) } : { page };
  for (let count = 1, offset = 0; ; count += 1) {
    const { passages, matchCount, hasOriginal } = await readPassages({ owner, file, offset, ...where });
    offset += passages.length;
    if (
      text === '' ||
      passages.some((passage) => passage.text === text) ||
      offset >= matchCount ||
      count === readsMax
    ) {
      return { passages, hasOriginal, isCut: passages.length < (passages[0]?.passageCount ?? 0) };
    }
  }
}

/** Marks the sentences of a passage that share the most words with the claim. */
function markSentences(passage: string, claim: string) {
  const split = (text: string, granularity: 'word' | 'sentence') => [
    ...new Intl.Segmenter(undefined, { granularity }).segment(text),
  ];
  const wordsOf = (text: string) =>
    new Set(
      split(text.toLowerCase(), 'word').flatMap((segment) => (segment.isWordLike ? segment.segment : [])),
    );
  const claimed = wordsOf(claim);
  // A line break in a PDF does not end a sentence.
  const sentences = split(passage.replaceAll(/(?<!\n)\n(?!\n)/g, ' '), 'sentence').map(
    ({ index, segment }) => ({
      text: passage.slice(index, index + segment.length),
      score: [...wordsOf(segment)].filter((word) => claimed.has(word)).join('').length,
    }),
  );
  const best = Math.max(1, ...sentences.map(({ score }) => score));
  return sentences.map(({ text, score }) => ({ text, isMarked: score >= 0.7 * best }));
}
