/**
 * `ampmesh graph query|known|open|show|history|export`: reads a space's knowledge graph, with the source of each claim.
 */

import type { Command } from 'commander';
import type { EntityStatus } from '../../crdt/graph/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { parseDurationMs } from '../../protocol/formatting/duration.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import {
  type ExportedEntity,
  type ExportedGraph,
  toGraphml,
  toTurtle,
  toYjsUpdate,
} from '../inspect/graph-export.ts';
import { exitCodes } from '../terminal/exit.ts';
import { file, json, note, print, printBytes, table } from '../terminal/screen.ts';
import { addGraphEditing } from './graph-edit.ts';
import { addGraphLinks } from './graph-links.ts';
import { addGraphValues } from './graph-values.ts';
import { addGraphWriting } from './graph-write.ts';
import {
  addMemoryFlags,
  askSpace,
  type MemoryFlags,
  type SpaceAnswer,
  shortEntity,
} from './memory-access.ts';

/** The most items that a node returns at once. */
const exportMax = 100_000;
/** An export reads this many at a time, so that the node stays responsive. */
const pageItems = 5_000;
const formats = ['json', 'graphml', 'turtle', 'yjs'] as const;
const unretracted: readonly EntityStatus[] = [
  'hypothesis',
  'fact',
  'disputed',
  'contested',
  'author-forked',
  'open',
  'closed',
  'active',
  'waiting',
  'settled',
];

interface QueryFlags extends MemoryFlags {
  readonly type?: string;
  readonly status?: string;
  readonly subject?: string;
  readonly asOf?: string;
  readonly limit: string;
}

export function addGraphCommand(program: Command): void {
  const graph = program
    .command('graph')
    .summary('query and edit the knowledge graph')
    .addHelpText(
      'before',
      `Examples:
  ampmesh graph set db state down                             report the present value
  ampmesh graph get db state                                  without words: all present values
  ampmesh graph claim "The shop opens at 9 on Saturdays"
  ampmesh graph query --space commons --status fact
  ampmesh graph query "why is the database slow" --space <id>
  ampmesh graph known "the database is slow" --space <id>     has it been solved already?
  ampmesh graph open --space <id>                             questions, needs, goals and gaps
  ampmesh graph show <entity> --space <id>
  ampmesh graph relate <entity> works-at <entity>
  ampmesh graph erase <entity>                                erase its text on every node
  ampmesh graph history --space <id> --json
  ampmesh graph export --space <id> --format graphml > space.graphml
  ampmesh graph links "Douro Works"                           the shared documents that mention a name
`,
    );
  addMemoryFlags(
    graph
      .command('query [text]')
      .summary('list the entries of the knowledge graph that match filters or a search text'),
  )
    .option(
      '--type <type>',
      'list only entries of this type, such as "fact", "hypothesis", "question", "goal", "need", "solution" or "gap"',
    )
    .option(
      '--status <status>',
      'list only entries with this status: "hypothesis", "fact", "disputed", "contested", "retracted", "open" or "closed"',
    )
    .option('--subject <subject>', 'list only claims about this subject')
    .option(
      '--as-of <time>',
      'list the claims as they were at an earlier time, such as "2026-03-01T12:00Z", or "7d" for a week ago',
    )
    .option('--limit <count>', 'maximum number of results', '50')
    .action(query);
  addMemoryFlags(
    graph
      .command('known <problem>')
      .summary('search the knowledge graph for solved problems that are similar to yours'),
  )
    .option(
      '--min <similarity>',
      'minimum similarity between your problem and a solved problem, from 0 to 1',
      '0.8',
    )
    .action(showKnown);
  addMemoryFlags(
    graph
      .command('open')
      .summary(
        'list the unresolved entries of the types "question", "need", "goal", "requirement" and "gap"',
      ),
  ).action(showOpen);
  addMemoryFlags(
    graph
      .command('show <entity>')
      .summary(
        'show one entry of the graph, the agents that support or dispute it, and the entries that conflict with it',
      ),
  ).action(show);
  addMemoryFlags(
    graph
      .command('history [entity]')
      .summary(
        'list the edits to the graph. Each line shows when an edit was made, who made it, and which signed batch of edits contains it',
      ),
  ).action(history);
  addMemoryFlags(graph.command('export').summary('export the whole graph'))
    .option('--format <format>', `output format: ${formats.join(', ')}`, 'json')
    .action(exportGraph);
  addGraphValues(graph);
  addGraphWriting(graph);
  addGraphEditing(graph);
  addGraphLinks(graph);
}

async function query(text: string | undefined, flags: QueryFlags): Promise<void> {
  const filter = {
    ...(flags.type === undefined ? {} : { types: flags.type.split(',') }),
    ...(flags.status === undefined ? {} : { statuses: flags.status.split(',') }),
    ...(flags.subject === undefined ? {} : { subject: flags.subject }),
    ...(flags.asOf === undefined ? {} : { asOfMs: readEarlierTime(flags.asOf) }),
  };
  const limit = Number(flags.limit);
  if (!Number.isSafeInteger(limit) || limit < 1) {
    throw new AmpError('AMP-1502', `"${flags.limit}" is not a count.`, { flag: '--limit' });
  }
  const question = { filter, limit, ...(text === undefined ? {} : { text }) };
  const cutNotice = 'More may match. Raise --limit, or add a filter.';
  const found = await askSpace(flags, 'graph', question, cutNotice);
  if (found.items.length === 0) explainNoMatch(flags);

  const retracted = found.items.filter(({ status }) => status === 'retracted');
  if (flags.json || flags.status !== undefined || retracted.length === 0) return showEntities(found, flags);

  // A fact's earlier values would otherwise push its current one out of the table.
  const standing = { ...question, filter: { ...filter, statuses: unretracted } };
  const { items } = await askSpace(flags, 'graph', standing, false);
  showEntities({ ...found, items: [...items, ...retracted].slice(0, limit) }, flags);
}

function explainNoMatch({ status, asOf }: QueryFlags): void {
  const statuses: readonly string[] = [...unretracted, 'retracted'];
  const unknown = status?.split(',').find((given) => !statuses.includes(given));
  if (unknown !== undefined) note(`"${unknown}" is not a status. Use one of: ${statuses.join(', ')}.`);
  if (asOf !== undefined) {
    note('A node lacks old versions after "compact --history", under keepGraphDays, or if it joined later.');
  }
}

function readEarlierTime(text: string): number {
  const atMs = /^\d{4}-\d\d-\d\d/.test(text)
    ? Date.parse(text)
    : Date.now() - (parseDurationMs(text) ?? Number.NaN);
  if (Number.isNaN(atMs)) {
    throw new AmpError('AMP-1502', `--as-of takes a time like 2026-03-01T12:00Z or 7d, not "${text}".`, {
      flag: '--as-of',
    });
  }
  return Math.max(0, atMs);
}

function showEntities(found: SpaceAnswer, flags: MemoryFlags): void {
  if (flags.json === true) return print(json(found));
  if (found.items.length === 0) return print('none');
  const entities = found.items as unknown as (ExportedEntity & { lacks?: string; score?: number })[];
  const rows = entities.map(({ id, body, status, support, dispute, lacks, score }) => [
    ...[shortEntity(id), body.type, status, String(support), String(dispute)],
    ...(score === undefined ? [] : [score.toFixed(2)]),
    printableLine(body.text, 70),
    lacks?.split(';')[0] ?? '',
  ]);
  const scored = entities[0]!.score === undefined ? [] : ['score'];
  print(table(['entity', 'type', 'status', 'for', 'against', ...scored, 'text', 'lacks'], rows));
}

/** Prints what the graph knows about a problem. It exits with 1 if nothing is known, so that scripts can test this. */
async function showKnown(problem: string, flags: MemoryFlags & { readonly min: string }): Promise<void> {
  const min = Number(flags.min);
  const isInRange = min >= 0 && min <= 1;
  if (!isInRange) {
    throw new AmpError('AMP-1502', `"${flags.min}" is not a similarity from 0 to 1.`, { flag: '--min' });
  }
  const found = await askSpace(flags, 'known', { filter: { min }, text: problem });
  showEntities(found, flags);
  if (found.items.length === 0) process.exitCode = exitCodes.failure;
}

async function showOpen(flags: MemoryFlags): Promise<void> {
  showEntities(await askSpace(flags, 'open', { limit: exportMax }), flags);
}

async function show(entity: string, flags: MemoryFlags): Promise<void> {
  const { items, explain } = await askSpace(flags, 'graph', { filter: { ids: [entity] } });
  const [firstItem] = items;
  if (firstItem === undefined) {
    throw new AmpError('AMP-1706', `The space ${flags.space} has no ${entity}.`, { entity });
  }
  if (flags.json === true) return print(json({ ...firstItem, conflicts: explain.conflicts }));
  print(json({ ...firstItem, conflicts: explain.conflicts }, 2));
}

async function history(entity: string | undefined, flags: MemoryFlags): Promise<void> {
  const filter = entity === undefined ? {} : { entity };
  const { items } = await askSpace(flags, 'history', { filter, limit: exportMax });
  if (flags.json === true) return print(json(items));
  for (const { at, author, key, value, mark } of items) {
    const { epoch, seq } = mark as { epoch: string; seq: number };
    const place = `${String(author).slice(-6)} ${epoch.slice(0, 6)}#${seq}`;
    const said = value === undefined ? 'deleted' : printableLine(JSON.stringify(value), 100);
    print(
      `${new Date(at as number).toISOString()}  ${place.padEnd(22)} ${printableLine(String(key), 40)}  ${said}`,
    );
  }
}

async function exportGraph(flags: MemoryFlags & { readonly format: string }): Promise<void> {
  if (!(formats as readonly string[]).includes(flags.format)) {
    throw new AmpError('AMP-1502', `"${flags.format}" is not a known format. Use ${formats.join(', ')}.`);
  }
  if (flags.format === 'yjs' && process.stdout.isTTY) {
    throw new AmpError('AMP-1502', 'The format yjs is binary. Add "> graph.yjs" to the command.');
  }

  const graph = await readGraph(flags);
  if (flags.format === 'graphml') print(file(toGraphml(graph), 'xml'));
  else if (flags.format === 'turtle') print(file(toTurtle(graph), 'json'));
  else if (flags.format === 'yjs') printBytes(await toYjsUpdate(graph));
  else print(json(graph));
}

async function readGraph(flags: MemoryFlags): Promise<ExportedGraph & { readonly conflicts: unknown }> {
  const [entities, written, conflicts] = await Promise.all([
    readAll(flags, 'graph'),
    readAll(flags, 'relations'),
    askSpace(flags, 'conflicts', { limit: exportMax }),
  ]);
  return {
    space: flags.space,
    entities: entities as unknown as ExportedEntity[],
    relations: written as unknown as ExportedGraph['relations'],
    conflicts: conflicts.items,
  };
}

async function readAll(flags: MemoryFlags, what: 'graph' | 'relations'): Promise<SpaceAnswer['items']> {
  let page = await askSpace(flags, what, { limit: pageItems }, false);

  const items = [...page.items];
  while (page.explain.isCut === true) {
    page = await askSpace(flags, what, { filter: { after: items.at(-1)!.id }, limit: pageItems }, false);
    items.push(...page.items);
  }
  return items;
}
