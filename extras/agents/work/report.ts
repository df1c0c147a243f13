/**
 * Combines the other agents' findings into one report: the strongest findings with their authors, then every
 * contribution, then who did what. It writes Markdown and a self-contained HTML page with the charts.
 */
import { fileStem } from './charts.ts';
import { renderPage } from './html.ts';
import { isCode, isProse, isTabular, judgeDomain } from './judge.ts';
import { plain, tableOf } from './markdown.ts';
import {
  type AttachmentFact,
  type Finding,
  finish,
  type ReceivedContribution,
  textFile,
  type WorkInput,
  type WorkModule,
} from './work.ts';

const findingsShown = 12;
const findingsShownInShort = 5;
const short = /\b(?:short|brief|briefly|concise|one[- ]page|in a few (?:words|lines|sentences))\b/i;
const concernsShown = 5;

export const report: WorkModule = {
  name: 'report-writer',
  kind: 'report',
  capability:
    'Write a report that composes what others found: findings, tables and charts as Markdown and a single HTML page.',
  readsFiles: true,
  provides: 'a report that brings together what was found',
  tags: ['report', 'writing', 'synthesis', 'html', 'integrate'],
  buildsOn: [
    'profile',
    'statistics',
    'outliers',
    'correlations',
    'trends',
    'groups',
    'charts',
    'keywords',
    'summary',
    'entities',
    'quality',
    'code',
    'conversion',
  ],
  judge: (intent, attachments, similarity) => judgeDomain(domain, { intent, attachments, similarity }),
  work: composeReport,
};

const domain = {
  phrases: [
    'write a report about this data',
    'what stands out in this data',
    'what stands out in these files',
    'analyse this document and summarise the findings in a report',
    'compose the results of an analysis into one readable page',
  ],
  offer: 'I put together what the others find, as one report',
  fits: (fact: AttachmentFact) => isTabular(fact) || isProse(fact) || isCode(fact),
};

/** Builds the report from the contributions so far. If there are none, the report states that. */
export function composeReport(input: WorkInput): ReturnType<typeof finish> {
  const sources = orderSources(input.contributions.filter((contribution) => contribution.kind !== 'report'));
  const numbered = new Map(sources.map((source, index) => [source.id, index + 1] as const));
  const title = plain(titleOf(input.intent), 140);
  const isShort = short.test(input.intent);
  const markdown = [
    `# ${title}`,
    `About ${input.attachments.length === 0 ? 'no files' : input.attachments.map((file) => `\`${file.name.replaceAll('`', "'")}\``).join(', ')}.`,
    '## What stands out',
    listFindings(sources, numbered, isShort),
    ...sources
      .filter((source) => hasContent(source) && (!isShort || /^(?:charts|summary|answer)$/.test(source.kind)))
      .flatMap((source) => [
        `## ${plain(source.title, 100)}`,
        withoutTags(source.markdown).trim(),
        `*By ${plain(source.from)} [${numbered.get(source.id)}].*`,
      ]),
    '## Who did what',
    creditTable(sources, numbered),
  ].join('\n\n');
  const charts = sources
    .flatMap((source) => source.files)
    .filter((file) => file.mediaType === 'image/svg+xml');
  const stem = fileStem(input.attachments[0]?.name ?? 'report');
  const page = renderPage({
    title,
    markdown,
    images: new Map(charts.map((file) => [file.name, new TextDecoder().decode(file.bytes)])),
  });
  const findings = rankFindings(sources).slice(0, findingsShown);
  return finish({
    kind: 'report',
    title: `Report: ${title}`,
    markdown: `${markdown}\n`,
    data: {
      findings: findings.map((each) => each.finding),
      sources: sources.map((source) => ({
        id: source.id,
        from: source.from,
        kind: source.kind,
        title: source.title,
      })),
    },
    files: [
      textFile(`${stem}-report.md`, 'text/markdown', `${markdown}\n`),
      textFile(`${stem}-report.html`, 'text/html', page),
      ...charts,
    ],
  });
}

/**
 * Derives the title: "Write a report on our expenses for my boss" gives "Report on our expenses". Other requests are
 * used verbatim.
 */
function titleOf(intent: string): string {
  const topic = /\breport (?:on|about) (.+?)(?= for (?:my|our|the) | with |[,;?!]|\.?$|\. )/i.exec(
    intent,
  )?.[1];
  return topic === undefined ? intent.trim() || 'Report' : `Report on ${topic}`;
}

/** Escapes HTML tags in other agents' Markdown. */
function withoutTags(markdown: string): string {
  return markdown.replace(/<(?=[a-z/!?])/gi, '&lt;');
}

/** Orders sources with charts first, then by arrival. Keeps only the newest revision per author and kind. */
function orderSources(contributions: readonly ReceivedContribution[]): ReceivedContribution[] {
  const newest = new Map(contributions.map((each) => [`${each.from}\u0000${each.kind}`, each] as const));
  const list = contributions.filter((each) => newest.get(`${each.from}\u0000${each.kind}`) === each);
  return [...list.filter((each) => each.kind === 'charts'), ...list.filter((each) => each.kind !== 'charts')];
}

function rankFindings(
  sources: readonly ReceivedContribution[],
): { finding: Finding; source: ReceivedContribution }[] {
  return sources
    .flatMap((source) =>
      (Array.isArray(source.data.findings) ? source.data.findings : []).map((finding) => ({
        finding,
        source,
      })),
    )
    .filter(({ finding }) => typeof finding?.text === 'string' && Number.isFinite(finding.weight))
    .sort((a, b) => b.finding.weight - a.finding.weight);
}

function listFindings(
  sources: readonly ReceivedContribution[],
  numbered: ReadonlyMap<string, number>,
  isShort: boolean,
): string {
  const ranked = rankFindings(sources).slice(0, isShort ? findingsShownInShort : undefined);
  if (sources.length === 0) return 'Nobody has contributed yet.';
  const refused = listRefused(sources);
  const doubts = listConcerns(sources);
  const below = [
    refused.join('\n'),
    doubts.length === 0 ? '' : `How it was read, where that may be wrong:\n\n${doubts.join('\n')}`,
  ];
  if (ranked.length === 0) {
    const none = refused.length > 0 ? '' : 'Nothing stands out by the rules of those who looked.';
    return [none, ...below].filter((part) => part !== '').join('\n\n');
  }
  const lines = ranked.slice(0, findingsShown).map(({ finding, source }, at) => {
    const rows =
      finding.rows.length > 1 && finding.rows.length <= 8 ? ` Rows ${finding.rows.join(', ')}.` : '';
    return `${at + 1}. ${withoutTags(finding.text).replace(/\s+/g, ' ')}${rows} [${numbered.get(source.id)}]`;
  });
  const more =
    ranked.length > findingsShown
      ? `\n\n${ranked.length - findingsShown} weaker findings are in the sections below.`
      : '';
  return [lines.join('\n') + more, ...below].filter((part) => part !== '').join('\n\n');
}

/** Whether a contribution has any findings. The credits table lists it either way. */
function hasContent({ data }: ReceivedContribution): boolean {
  const tables = tablesOf(data);
  return tables.length === 0 || tables.some((table) => table.isEmpty !== true && table.refused === undefined);
}

function tablesOf(data: ReceivedContribution['data']): readonly Readonly<Record<string, unknown>>[] {
  return Array.isArray(data.tables)
    ? data.tables.filter((each) => typeof each === 'object' && each !== null)
    : [];
}

/** The distinct notes about ambiguous readings of the data, each with its suggested correction. */
function listConcerns(sources: readonly ReceivedContribution[]): string[] {
  const notes = sources
    .flatMap(({ data }) => tablesOf(data))
    .flatMap(({ notes: told }) => (Array.isArray(told) ? told : []));
  const doubts = notes.filter(
    (note) => typeof note === 'string' && /in the question\.|read as text/.test(note),
  );
  return [...new Set(doubts)].slice(0, concernsShown).map((note) => `- ${plain(note, 400)}`);
}

/** Files that could not be read, with the reason, each once. */
function listRefused(sources: readonly ReceivedContribution[]): string[] {
  const reasons = sources
    .flatMap(({ data }) => tablesOf(data))
    .flatMap(({ refused }) => (typeof refused === 'string' ? [`- Not read: ${plain(refused, 300)}.`] : []));
  return [...new Set(reasons)];
}

function creditTable(
  sources: readonly ReceivedContribution[],
  numbered: ReadonlyMap<string, number>,
): string {
  if (sources.length === 0) return '–';
  return tableOf(
    ['no.', 'agent', 'contributed', 'findings', 'files'],
    sources.map((source) => [
      `${numbered.get(source.id)}`,
      plain(source.from),
      plain(source.title, 80),
      `${source.data.findings?.length ?? 0}`,
      `${source.files.length}`,
    ]),
  );
}
