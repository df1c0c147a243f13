/** `ampmesh ask --each --vote`: labels up to 20,000 items, writes `labels.csv`, and resumes after an interruption. */
import { hash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createFileNames } from '../../apps/host/file-names.ts';
import { connectAgent, createAgentKey, makeId } from '../../client/connection/index.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import {
  type LabelledItem,
  labelsFile,
  listLabelRows,
  resultsFile,
  writeLabels,
} from '../../protocol/job/labels.ts';
import { forgetLastAsked } from '../answer-cache/cached-ask.ts';
import { describeAmounts } from '../ask/budget.ts';
import { keepEarlier } from '../ask/earlier-result.ts';
import { withFolderLock } from '../ask/lock-folder.ts';
import type { AskCommandInit } from '../ask/run-ask.ts';
import { findMembers } from '../connect/as-agent.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { labelUnits } from './label-units.ts';
import { appendInputColumns, listUnits, type Unit } from './list-units.ts';
import { openProgressFile } from './progress-file.ts';
import { type Edits, readEdits } from './read-edits.ts';

/** The summary lists this many of the most frequent labels. */
const labelsShown = 12;
/** Items below this confidence are counted as doubtful. */
const sureMin = 0.8;

/** Resolves with the exit code. */
export async function runLabels(
  init: AskCommandInit & {
    readonly signal: AbortSignal;
    readonly isFresh: boolean;
    readonly itemEncoding?: string | undefined;
    readonly itemColumns?: readonly string[] | undefined;
  },
): Promise<number> {
  const { intent, out, team = {}, agents, needs, budget } = init;
  const { vote, options, each } = team;
  const tell = init.write === undefined ? () => undefined : note;
  const units = await listUnits(init.attach, {
    kind: each!,
    columns: init.itemColumns,
    encoding: init.itemEncoding,
    note: tell,
  });
  const run = hash('sha256', JSON.stringify([intent, vote, options, each, agents]));
  const progress = openProgressFile(out, run, init.isFresh);
  const resumedCount = units.filter(progress.find).length;
  if (resumedCount > 0) {
    tell(`Continuing: ${resumedCount} of ${units.length} are done already. --fresh starts again.`);
  }
  const edits = init.isFresh ? undefined : await readEdits(out, { text: intent, options });
  const checked = edits?.findChecked(units);
  if (checked?.size) tell(`Keeping ${countOf(checked.size, 'label')} that you have corrected or checked.`);
  const findDone = (unit: Unit) => checked?.get(unit) ?? progress.find(unit);
  const open = units.filter((unit) => findDone(unit) === undefined);
  let doneCount = units.length - open.length;
  const nodes = init.nodes.map((node) => ({ url: node.agentUrl, token: node.token }));
  const connect = async () =>
    connectAgent({ nodes, name: 'asker', key: await createAgentKey(), reconnectMs: 15_000 });
  // A wrong address or name ends the command at once, with its usual error.
  const first = await connect();
  const chosen = await findMembers(first, agents).finally(() => first.close());
  forgetLastAsked();
  const timeout = AbortSignal.timeout(Math.min(2 ** 31 - 1, init.deadlineMs));
  const problems = new Set<string>();
  const flawed = new Map<Unit, readonly LabelledItem[]>();
  const spent = await labelUnits(open, {
    replies: progress,
    onFlawed: (unit, items) => void flawed.set(unit, items),
    connect,
    budget,
    signal: AbortSignal.any([init.signal, timeout]),
    request: {
      query: intent,
      vote,
      options,
      each,
      needs,
      deadlineMs: init.deadlineMs,
      ...chosen,
    },
    onDone(results) {
      progress.save(results);
      doneCount += results.size;
      tell(`${doneCount} of ${units.length} are done.`);
    },
    onProblem(problem) {
      if (!problems.has(problem)) tell(problem);
      problems.add(problem);
    },
  });
  const unlabelled = { file: 0, result: null, confidence: null, isTied: false, votes: [], missing: [] };
  const items = units
    .flatMap(
      (unit): readonly LabelledItem[] =>
        findDone(unit) ??
        flawed.get(unit) ?? [{ ...unlabelled, item: unit.place, text: 'text' in unit ? unit.text : '' }],
    )
    .map((item) => edits?.correct(item) ?? item);
  const counts = summarise(items);
  const isComplete = doneCount === units.length;
  const summary = {
    intent,
    end: isComplete ? 'complete' : 'incomplete',
    ...counts,
    spent,
    problems: [...problems],
  };
  const files =
    counts.labelledCount === 0
      ? []
      : await withFolderLock(out, () => writeResults(init, { units, items, edits }, summary));
  if (isComplete) progress.remove();
  if (init.write === undefined) print(json({ ...summary, files }));
  else {
    if (files.length > 0) {
      print(
        table(
          ['label', 'items'],
          Object.entries(counts.labels)
            .slice(0, labelsShown)
            .map(([label, count]) => [label, String(count)]),
        ),
      );
    }
    note(
      `${counts.labelledCount} of ${countOf(items.length, 'item')} are labelled.${counts.labelledCount === items.length ? '' : ' Run the same command again to label the rest.'}`,
      ...(counts.problemCount > 0 && files.length > 0
        ? [`The column "problem" says what went wrong with ${countOf(counts.problemCount, 'item')}.`]
        : []),
      ...(files.length === 0 ? [] : describeDoubt(counts, files[0]!)),
      ...(describeAmounts(spent) === '' ? [] : [`Spent: ${describeAmounts(spent)}.`]),
      ...files.map((file) => `  ${file}`),
    );
  }
  if (isComplete) return exitCodes.ok;
  if (init.signal.aborted) return exitCodes.interrupted;
  return timeout.aborted ? exitCodes.timeout : exitCodes.failure;
}

function summarise(items: readonly LabelledItem[]) {
  const labelled = items.filter(({ result }) => result !== null);
  const count = (holds: (item: LabelledItem) => boolean) => labelled.filter(holds).length;
  const byLabel = [...Map.groupBy(labelled, ({ result }) => result!)].sort(
    (a, b) => b[1].length - a[1].length,
  );
  return {
    itemCount: items.length,
    labelledCount: labelled.length,
    labels: Object.fromEntries(byLabel.map(([label, own]) => [label, own.length])),
    dissentCount: count(({ votes }) => votes.length > 1),
    singleVoterCount: count(({ votes }) => votes.flatMap(({ by }) => by).length === 1),
    problemCount: items.filter(({ problem }) => problem !== undefined).length,
    tiedCount: count(({ isTied }) => isTied),
    missingVoterCount: count(({ missing }) => missing.length > 0),
    /** `null` if there is too little evidence for a confidence. */
    doubtfulCount: labelled.every(({ confidence, isChecked }) => confidence === null || isChecked)
      ? null
      : count(({ confidence }) => (confidence ?? 0) < sureMin),
  };
}

function describeDoubt(counts: ReturnType<typeof summarise>, csv: string): readonly string[] {
  const { dissentCount, singleVoterCount, tiedCount, missingVoterCount, doubtfulCount } = counts;
  return [
    `The voters disagreed on ${dissentCount}${tiedCount > 0 ? `, and were tied on ${tiedCount}` : ''}. ${
      doubtfulCount === null
        ? 'There is too little evidence for a confidence.'
        : `${doubtfulCount} have a confidence below ${sureMin}.`
    }`,
    ...(singleVoterCount > 0
      ? [
          `For ${countOf(singleVoterCount, 'item')}, only one voter answered. To find the doubtful ones among those, use --vote 3.`,
        ]
      : []),
    ...(missingVoterCount > 0
      ? [`On ${missingVoterCount}, a voter failed or was gone. The column "dissent" names it.`]
      : []),
    'The most doubtful come first. To teach the mesh, correct the column "label", put an x under "checked" where it is right, and run:',
    `  ampmesh trial --cases ${csv} --learn`,
  ];
}

/** Moves the previous result away first, because a person may have edited it. */
async function writeResults(
  { out, intent, team, write }: AskCommandInit,
  {
    units,
    items,
    edits,
  }: { units: readonly Unit[]; items: readonly LabelledItem[]; edits: Edits | undefined },
  summary: object,
) {
  const earlier = await keepEarlier(out);
  if (earlier !== undefined) write?.(`The previous result is now in ${earlier}`);
  const names = createFileNames(out);
  const [csv, lines, job] = [labelsFile, resultsFile, 'job.json'].map((name) => names.place(name)) as [
    string,
    string,
    string,
  ];
  const rows = appendInputColumns(listLabelRows(items, { text: intent, options: team?.options }), units);
  const contents = [
    [csv, writeLabels(edits?.appendColumns(rows) ?? rows)],
    [lines, items.map(({ file: _, ...item }) => `${JSON.stringify(item)}\n`).join('')],
    [job, `${JSON.stringify({ job: makeId(), ...summary, written: [csv, lines] }, null, 2)}\n`],
  ] as const;
  for (const [name, content] of contents) {
    await writeFile(join(out, name), content, { flag: 'wx', flush: true });
  }
  return contents.map(([name]) => join(out, name));
}
