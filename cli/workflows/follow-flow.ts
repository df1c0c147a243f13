/**
 * Follows a run until it ends, then delivers its output. The run needs a follower only to be notified of changed files.
 */

import { globSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { saveFile } from '../../apps/host/fetch-file.ts';
import { createFileNames } from '../../apps/host/file-names.ts';
import { makeOutFolder } from '../../apps/host/out-folder.ts';
import {
  describeFlowState,
  type FlowShown,
  type Flows,
  listEffects,
  outputText,
} from '../../apps/workflows/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { isErrorNamed } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { showSpan } from '../jobs/as-person.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, command, json, type Line, note, print } from '../terminal/screen.ts';
import { recordRun } from './past-runs.ts';
import { describeFlowCost, describeFlowEntry, describeFlowQuestion, flowMargin } from './show-flow.ts';

/** The run is polled, because a queue notifies clients only of a task's end, not of its checkpoints and questions. */
const lookMs = { working: 250, resting: 1_000 } as const;

/** Files are watched only for the run's `owner`: their names go to its agents. */
export async function followFlow(flows: Flows, id: string, owner: string | undefined): Promise<FlowShown> {
  let before = new Set<string>();
  let newsCount = 0;
  let files: ReadonlyMap<string, string> | undefined;

  /** Prints each new state of the run once. */
  function printChanges(shown: FlowShown): void {
    const { entries, questions, standing, task } = shown;
    const now = new Set<string>();
    const say = (mark: string, make: () => readonly Line[]): void => {
      now.add(mark);
      if (!before.has(mark)) for (const line of make()) note(line);
    };
    for (const { end, name, error, fencing } of task.attempts.slice(-1)) {
      if (error !== undefined) {
        say(`${fencing}`, () => [
          `The node ${name} ${end === 'silent' ? 'stopped responding' : `failed (${error})`}; the workflow continues from its last checkpoint.`,
        ]);
      }
    }
    for (const entry of entries) {
      say(`${entry.type} ${entry.key} ${entry.at}`, () => describeFlowEntry(entry, entries));
    }
    if (standing !== undefined && standing.newsCount > newsCount) {
      const missed = standing.newsCount - newsCount - standing.news.length;
      if (missed > 0) {
        note(
          `… ${countOf(missed, 'earlier line was', 'earlier lines were')} dropped. \`flow show\` prints the reports and the open items.`,
        );
      }
      note(block(standing.news.slice(newsCount - standing.newsCount).join('\n'), flowMargin));
      newsCount = standing.newsCount;
    }
    for (const asked of questions) say(asked.id, () => describeFlowQuestion(shown, asked));
    if (standing && !standing.current && !shown.end) {
      say(`rest ${standing.round}`, () => [`It ${describeFlowState(shown)}.`]);
    }
    before = now;
  }

  for (;;) {
    try {
      const shown = await flows.show(id);
      printChanges(shown);
      if (shown.end !== undefined) return shown;
      const now = lookAtFiles(shown.task.owner === owner ? [shown.order.flow.on?.files ?? []].flat() : []);
      const changed = [...new Set([...now.keys(), ...(files?.keys() ?? [])])].filter(
        (path) => (files ?? now).get(path) !== now.get(path),
      );
      if (changed.length > 0) {
        await flows.wake(
          id,
          oneLine(`files changed (${changed.length}): ${changed.join(', ')}`, 990).toWellFormed(),
        );
      }
      files = now;
      const isResting = shown.questions.length > 0 || (shown.standing && !shown.standing.current);
      await sleep(isResting ? lookMs.resting : lookMs.working);
    } catch (error) {
      if (!isErrorNamed(error, 'no-majority', 'timed-out')) throw error;
      note(`${error.what} Still waiting.`);
    }
  }
}

/** Returns the size and modification time of each file that matches a pattern or is inside a matching folder. */
function lookAtFiles(patterns: readonly string[]): ReadonlyMap<string, string> {
  const found = globSync(patterns.flatMap((pattern) => [pattern, join(pattern, '**')])).map((path) => ({
    path,
    info: statSync(path, { throwIfNoEntry: false }),
  }));
  return new Map(
    found.flatMap(({ path, info }) => (info?.isFile() ? [[path, `${info.size} ${info.mtimeMs}`]] : [])),
  );
}

export async function deliverFlow(
  agent: Agent,
  shown: FlowShown,
  flags: { readonly json?: boolean; readonly out?: string },
): Promise<void> {
  const { id, end, output, reason, spent, steps, task } = shown;
  if (flags.json === true) print(json(shown));
  else if (output !== undefined) print(block(outputText(output)));
  const undone = shown.entries.flatMap((entry) =>
    entry.type === 'undone' && entry.problem === undefined ? [entry.key] : [],
  );
  note(
    `The flow ${end === 'failed' ? 'has' : 'is'} ${end} after ${showSpan(task.endedAt! - task.addedAt)}; ${describeFlowCost(spent)}. ${reason ?? ''}`,
  );
  if (undone.length > 0) note(`Undone: ${undone.join(', ')}.`);
  const effects = end === 'complete' ? [] : listEffects(shown);
  const describeEffect = (name: string) =>
    `${name} (${steps.find((step) => step.name === name)?.output === undefined ? 'may have happened' : 'happened'})`;
  if (effects.length > 0) {
    note(`Side effects that were not undone: ${effects.map(describeEffect).join(', ')}.`);
  }
  note(
    ...['show', ...(end === 'failed' ? ['retry'] : [])].map((verb) => command('ampmesh', 'flow', verb, id)),
  );
  if (end !== 'complete' || shown.unread !== undefined) process.exitCode = exitCodes.failure;
  recordRun(shown);
  if (flags.out !== undefined || steps.some(({ files }) => files.length > 0)) {
    await saveSteps(agent, shown, flags.out ?? join('ampmesh-out', `flow-${id}`));
  }
}

/** Saves each step's output, files and certificates in a folder of its own. Existing files are not overwritten. */
async function saveSteps(agent: Agent, { steps }: FlowShown, folder: string): Promise<void> {
  makeOutFolder(folder);
  const names = createFileNames(folder);
  for (const { name, output, files, certificates, author = agent.did } of steps) {
    const place = (file: string) => join(folder, names.place(file, name));
    const texts = certificates.map((certificate): [string, string] => [
      'certificate.json',
      JSON.stringify(certificate),
    ]);
    if (output !== undefined) {
      texts.push([typeof output === 'string' ? 'output.md' : 'output.json', outputText(output)]);
    }
    for (const { name: file, sha256 } of files) await saveFile(agent, { sha256, from: author }, place(file));
    for (const [file, text] of texts) {
      const path = place(file);
      mkdirSync(join(path, '..'), { recursive: true });
      writeFileSync(path, `${text}\n`);
    }
  }
  note(`Each step's output and files: ${folder}`);
}
