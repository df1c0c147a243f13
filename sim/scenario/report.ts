/**
 * Renders a self-contained HTML report: verdict and thresholds, plots, tables, topology, slowest conversations, raw
 * data, and the command to repeat it.
 */

import { escapeHtml, showNumber } from '../../analysis/chart.ts';
import { type Ablation, answerAblation, describeAblation, findAblation } from './ablation.ts';
import { answerStudyQuestion } from './answer.ts';
import { listCaveats } from './caveats.ts';
import { findInteractions } from './contrasts.ts';
import type { Figure } from './figures.ts';
import { describeUsage, findUsage } from './llm-responses.ts';
import { describeCitation, describeIntervals, describeMethods, listModes } from './methods.ts';
import type { ExperimentRecord } from './results-folder.ts';
import { edgesFileOf, eventsFileOf, runFileOf } from './run-store.ts';
import type { FinishedRun } from './run-task.ts';
import { groupByPoint, isKnown } from './samples.ts';
import type { ScenarioAbout } from './scenario-file.ts';
import {
  describeCutOff,
  describePoint,
  describeSight,
  describeThreshold,
  type Summary,
  type ThresholdResult,
} from './summary.ts';
import { describeSeeds } from './sweep.ts';
import { drawAgentGraph, drawTopology } from './topology-picture.ts';

/** Renders the HTML report, which depends only on the summary and the runs. */
export function formatReport(
  record: ExperimentRecord,
  summary: Summary,
  runs: readonly FinishedRun[],
  figures: readonly Figure[],
  recordings = '',
): string {
  const { about: file } = record;
  const title = escapeHtml(summary.scenario);
  const ablation = findAblation(file, summary, runs);
  const passed = summary.thresholds.length === 0 ? '' : 'PASS';
  const verdict = !summary.ok ? 'FAIL' : passed;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}${verdict && `: ${verdict}`}</title>
<style>${style}</style>
</head>
<body>
<h1>${title}${verdict && ` <span class="${verdict.toLowerCase()}">${verdict}</span>`}</h1>
<p>${escapeHtml(summary.question)}${listModes(runs).length === 0 ? '' : ` <small>Mode: ${listModes(runs).join(' and ')}.</small>`}</p>
${formatFailed(summary)}${listCaveats(file, runs)
  .map((words) => `<p class="caveat"><strong>Warning:</strong> ${formatText(words)}</p>`)
  .join('')}
<p class="answer">${escapeHtml(ablation ? answerAblation(ablation) : answerStudyQuestion(file, runs))}</p>
${formatThresholds(summary)}${formatAblation(ablation)}${formatUsage(runs)}
<h2>Figures</h2>
${figures.map(formatFigure).join('\n')}${recordings}
<h2>Tables</h2>
<p>${escapeHtml(describeIntervals(file, summary, runs))}</p>
${formatTable(file, summary, runs)}
${formatInteractions(file, runs)}
<h2>Methods</h2>
<p>${escapeHtml(describeMethods(record, summary, runs))}</p>
<p>Cite as: ${escapeHtml(describeCitation(record))}</p>
<h2>Metrics</h2>
<dl>${file.metrics.map((name) => `<dt>${escapeHtml(name)}</dt><dd>${escapeHtml(file.meanings[name] ?? '')}</dd>`).join('')}</dl>
${formatGraph(runs)}
${formatTopology(runs)}
${formatConversations(runs)}
<h2>Raw data</h2>
<p><a href="metrics.csv">metrics.csv</a> (every run, seed and metric), ${runs[0]?.result.cases === undefined ? '' : '<a href="answers.jsonl">answers.jsonl</a> (every answer), '}<a href="summary.json">summary.json</a>,
<a href="junit.xml">junit.xml</a>, <a href="resolved.json">resolved.json</a>, <a href="manifest.json">manifest.json</a>.</p>
${formatRuns(runs)}
<h2>Reproduce</h2>
<p>This command repeats ${summary.runCount === 1 ? 'the run' : `all ${summary.runCount} runs`}. If the results are identical, it prints the same checksum, <code>${summary.digest.slice(0, 16)}</code>.</p>
<pre>${escapeHtml(formatCommand(record.scenario, summary))}</pre>
</body>
</html>
`;
}

const style = `
body{font:16px/1.5 system-ui,sans-serif;max-width:60rem;margin:0 auto;padding:1rem;color:#1a1a1a;background:#fff}
h1 span{white-space:nowrap;vertical-align:middle;font-size:.5em;padding:.1em .5em;border-radius:.3em;color:#fff}.pass{background:#00704f}.fail{background:#b3261e}
.scroll{overflow-x:auto}table{border-collapse:collapse}td,th{padding:.25rem .6rem;border-bottom:1px solid #ccc;text-align:right;white-space:nowrap}
td:first-child,th:first-child{text-align:left}small{color:#555}svg{width:100%;height:auto;max-width:48rem;display:block;margin:1rem 0}figure{margin:0 0 1.5rem}figcaption{font-size:.9rem;color:#444}.narrow{display:none}
svg text{font:12px system-ui,sans-serif}svg text.on{fill:#fff;font-size:12px}.topology{max-width:34rem}
.keys span{display:inline-block;margin-right:1rem;font-size:.85rem}svg.key{display:inline;width:1.6rem;margin:0;vertical-align:middle}
.scroll td:first-child{position:sticky;left:0;background:#fff}a{overflow-wrap:anywhere}
.caveat{border-left:.25rem solid #e69f00;padding-left:.8rem}
.answer{border-left:.25rem solid #0072b2;padding-left:.8rem;font-size:1.1rem}pre{overflow-x:auto;background:#f4f4f4;padding:.6rem}dt{font-weight:600}
@media(max-width:40rem){.wide{display:none}.narrow{display:block}.topology text{font-size:17px}td,th{padding:.25rem .4rem}
.scroll td:first-child{white-space:normal;min-width:6rem;max-width:42vw}
.stack table,.stack tbody,.stack tr{display:block}.stack tr:first-child{display:none}.stack tr{border-bottom:1px solid #ccc;padding:.4rem 0}
.stack td,.stack td:first-child{display:block;position:static;max-width:none;border:0;padding:0;text-align:left;white-space:normal;overflow-wrap:anywhere}
.stack td:first-child{font-weight:600}.stack td+td::before{content:attr(data-label) ": "}.stack small{display:inline-block}}
`.trim();

/** Escapes a sentence that was written for the terminal, and shows its backticked parts as code. */
function formatText(text: string): string {
  return escapeHtml(text).replace(/`([^`]+)`/g, '<code>$1</code>');
}

function formatUsage(runs: readonly FinishedRun[]): string {
  const usage = findUsage(runs);
  if (usage === undefined) return '';
  return `<h2>LLM usage</h2><p>${formatText(describeUsage(usage))} <a href="calls.jsonl">calls.jsonl</a> has every prompt and reply.</p>`;
}

function formatAblation(ablation: Ablation | undefined): string {
  if (ablation === undefined) return '';
  const { tables, notes } = describeAblation(ablation);
  const rows = tables.flatMap((table) =>
    table.map((row, at) => {
      const tag = at === 0 ? 'th' : 'td';
      return `<tr>${row.map((cell) => `<${tag}>${escapeHtml(cell)}</${tag}>`).join('')}</tr>`;
    }),
  );
  return `<h2>Ablation</h2><div class="scroll"><table>${rows.join('')}</table></div><p>${escapeHtml(notes.join(' '))}</p>`;
}

/** Lists the failed runs, which the figures exclude. */
function formatFailed({ failed = [], runCount }: Summary): string {
  if (failed.length === 0) return '';
  const rows = failed.map(
    ({ point, seed, what }) => `<li>${formatText(`${describePoint(point)}, seed ${seed}: ${what}`)}</li>`,
  );
  const count = `${failed.length} of ${failed.length + runCount} runs ended with an error and are excluded from the results.`;
  return `<details open><summary><strong>${count}</strong></summary><ul>${rows.join('')}</ul></details>`;
}

/** Formats the thresholds: one row per failing grid point, and one row per threshold that was met. */
function formatThresholds(summary: Summary): string {
  if (summary.thresholds.length === 0) return '';
  const names = [...new Set(summary.thresholds.map(describeThreshold))];
  const rows = names.flatMap((name) => {
    const same = summary.thresholds.filter((threshold) => describeThreshold(threshold) === name);
    const met = same.filter((threshold) => threshold.ok);
    const failed = same.filter((threshold) => !threshold.ok);
    const where =
      met.length === 1 ? describePoint(met[0]!.point) : `${met.length} of ${same.length} settings`;
    const values = met.map(({ value }) => value);
    const low = Math.min(...values);
    const high = Math.max(...values);
    const range = low === high ? showNumber(low) : `${showNumber(low)} to ${showNumber(high)}`;
    const sight = describeSight(
      same.reduce((worst, result) => (sightOf(result) > sightOf(worst) ? result : worst)),
    );
    return [
      ...failed.map((result) => [
        name,
        describePoint(result.point),
        showNumber(result.value),
        '<strong>fail</strong>',
        describeCutOff(result) ?? sight,
      ]),
      ...(met.length === 0 ? [] : [[name, where, range, 'pass', sight]]),
    ];
  });
  return formatStackable(
    ['Threshold', 'Parameters', 'Value', 'Result', 'Detectable with 80 % power'],
    rows.map(([name, where, ...rest]) => [escapeHtml(name!), escapeHtml(where!), ...rest]),
  );
}

function formatInteractions({ metrics: [metric = ''] }: ScenarioAbout, runs: readonly FinishedRun[]): string {
  const found = isKnown(runs, metric) ? findInteractions(runs, metric) : [];
  if (found.length === 0) return '';
  return `<h2>Interactions</h2>
<ul>${found.map(({ verdict }) => `<li>${escapeHtml(verdict)}</li>`).join('')}</ul>
<p>To compare all levels: <code>ampmesh sim compare FOLDER --by PARAMETER --metric ${escapeHtml(metric)}</code></p>`;
}

function sightOf({ couldSee = 0, couldSeeShare = 0 }: ThresholdResult): number {
  return couldSee + couldSeeShare;
}

function formatFigure({ name, caption, svg, narrowSvg }: Figure): string {
  const links = ['svg', 'csv'].map((kind) => `<a href="figures/${name}.${kind}">${kind.toUpperCase()}</a>`);
  const words = `<figcaption>${formatText(caption)} ${links.join(' ')}</figcaption>`;
  const inline = (file: string) => file.replace(/ xmlns="[^"]*"/, '');
  return `<figure><div class="wide">${inline(svg)}</div><div class="narrow">${inline(narrowSvg)}</div>\n${words}</figure>`;
}

/** Draws the topology of the last point's first run, because sweeps usually end with the hardest case. */
function formatTopology(runs: readonly FinishedRun[]): string {
  const run = groupByPoint(runs).at(-1)?.[0];
  if (run?.result.topology === undefined || run.result.topology.edges.length === 0) return '';
  const { about } = run.result.topology;
  const where = `The picture shows the run with ${describePoint(run.task.point)}, seed ${run.task.seed}.`;
  return `<h2>Traffic</h2>\n<p>${escapeHtml(`${about} ${where}`)}</p>\n${drawTopology(run.result.topology)}`;
}

/** Graphs drawn in one report. */
const graphsMax = 6;

/** Draws the agents' graph in the first run of each distinct topology. */
function formatGraph(runs: readonly FinishedRun[]): string {
  const own = runs.filter(({ result }) => result.graph !== undefined);
  const distinct = [
    ...Map.groupBy(own, ({ task }) => JSON.stringify([task.settings.topology, task.settings.peers])).values(),
  ];
  const figures = distinct.slice(0, graphsMax).map(([run]) => {
    const { task, result } = run!;
    const { agentCount, meanDegree, minDegree, maxDegree, drawnAgents, drawnEdges } = result.graph!;
    const agents = drawnAgents.split(' ').length;
    const edges = drawnEdges.match(/\S+/g)?.length ?? 0;
    const isWhole = agents === agentCount && edges === Math.round((meanDegree * agentCount) / 2);
    const part = isWhole
      ? ''
      : ` The picture shows ${agents} agents near agent a0, and ${edges} of their edges.`;
    const words = `${describePoint(task.point)}, seed ${task.seed}: ${agentCount} agents, mean degree ${showNumber(meanDegree)} (${minDegree} to ${maxDegree}).${part}`;
    return `<figure>${drawAgentGraph(result.graph!)}<figcaption>${escapeHtml(words)} <a href="runs/${edgesFileOf(task)}">Edge list</a></figcaption></figure>`;
  });
  return figures.length === 0 ? '' : `<h2>The agents' graph</h2>\n${figures.join('\n')}`;
}

const conversationsMax = 10;

function formatConversations(runs: readonly FinishedRun[]): string {
  const all = runs.flatMap(({ task, result }) =>
    (result.conversations ?? []).map((conversation) => ({ task, conversation })),
  );
  if (all.length === 0) return '';
  const slowest = all
    .sort((a, b) => b.conversation.durationMs - a.conversation.durationMs || a.task.index - b.task.index)
    .slice(0, conversationsMax);
  const rows = slowest.map(
    ({ task, conversation }) =>
      `<tr><td>${escapeHtml(conversation.name)}</td><td>${showNumber(conversation.durationMs)}</td><td>${showNumber(conversation.startMs)}</td>` +
      `<td>${conversation.messageCount}</td><td>${conversation.participantCount}</td>` +
      `<td>${escapeHtml(describePoint(task.point))}, seed ${task.seed}</td></tr>`,
  );
  const head = ['Conversation', 'Duration, ms', 'Start, ms', 'Messages', 'Agents', 'Run'];
  return [
    '<h2>Slowest conversations</h2>',
    '<p>The slowest conversations of all runs. Times are virtual.</p>',
    `<div class="scroll"><table><tr>${head.map((name) => `<th>${name}</th>`).join('')}</tr>${rows.join('')}</table></div>`,
  ].join('\n');
}

/** Maximum runs linked from the report. The others are in the folder. */
const runsListedMax = 100;

function formatRuns(runs: readonly FinishedRun[]): string {
  const rows = runs.slice(0, runsListedMax).map(({ task, result }) => {
    const events =
      result.topology === undefined ? '' : `<a href="runs/${eventsFileOf(task)}">events.jsonl</a>`;
    const edges = result.graph === undefined ? '' : ` <a href="runs/${edgesFileOf(task)}">edges.csv</a>`;
    return (
      `<tr><td>${escapeHtml(describePoint(task.point))}</td><td>${task.seed}</td>` +
      `<td><a href="runs/${runFileOf(task)}">settings and metrics</a></td><td>${events}${edges}</td><td><code>${result.digest.slice(0, 16)}</code></td></tr>`
    );
  });
  const rest =
    runs.length > runsListedMax
      ? ` The first ${runsListedMax} files are listed here. All files are in <code>runs/</code>.`
      : '';
  const head = ['Parameters', 'Seed', 'Run', 'Files', 'Checksum'].map((name) => `<th>${name}</th>`).join('');
  return (
    `<details><summary>${runs.length === 1 ? 'The file of the run' : `One file for each of the ${runs.length} runs`}</summary><p>Each file has a run's settings, seed, metrics and checksum (<code>digest</code>).${rest}</p>` +
    `<div class="scroll"><table><tr>${head}</tr>${rows.join('')}</table></div></details>`
  );
}

/** Returns the `sim sweep` command that reproduces this experiment. */
function formatCommand(scenario: string, { points }: Summary): string {
  const names = Object.keys(points[0]?.point ?? {});
  const sets = names.map(
    (name) => ` --set ${name}=${[...new Set(points.map(({ point }) => point[name]))].join(',')}`,
  );
  const seeds = points[0]?.seeds ?? [];
  return `ampmesh sim sweep ${scenario}${sets.join('')} --seeds ${describeSeeds(seeds)}`;
}

function formatTable(file: ScenarioAbout, summary: Summary, runs: readonly FinishedRun[]): string {
  const rows = summary.points.map(({ point, seeds, metrics }) => {
    const cells = file.metrics.map((metric) => {
      const found = metrics[metric];
      if (found === undefined || !isKnown(runs, metric)) return 'never measured';
      const { mean, interval, count, deviation, censored, method, unit } = found;
      let part = '';
      if (unit !== undefined) part = `, ${count} questions`;
      else if (count < seeds.length) part = `, measured in ${count} of the runs`;

      if (censored !== undefined) {
        return `≥ ${showNumber(mean)} <small>${censored} of ${count} censored</small>`;
      }
      const isSame = deviation === 0 && interval.low === interval.high;
      let range = 'always';
      if (method === 'none') range = 'one value';
      else if (!isSame) range = `${showNumber(interval.low)} to ${showNumber(interval.high)}`;

      return `${showNumber(mean)} <small>${range}${part}</small>`;
    });
    return [escapeHtml(describePoint(point)), String(seeds.length), ...cells];
  });
  return formatStackable(['Parameters', 'Runs', ...file.metrics], rows);
}

/** Formats a table whose rows become labelled lists on a narrow screen. The cells are HTML. */
function formatStackable(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const names = titles.map((title) => escapeHtml(title));
  const head = names.map((name) => `<th>${name}</th>`).join('');
  const body = rows.map(
    (cells) => `<tr>${cells.map((cell, at) => `<td data-label="${names[at]}">${cell}</td>`).join('')}</tr>`,
  );
  return `<div class="scroll stack"><table><tr>${head}</tr>${body.join('')}</table></div>`;
}
