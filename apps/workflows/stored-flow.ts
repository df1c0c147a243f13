/** The stored format of a run: the request is the queue task's value, and the journal is its checkpoint. */

import type { Agent } from '../../client/connection/index.ts';
import type { QueuedTask } from '../../client/queue/index.ts';
import { readUtf8, utf8 } from '../../protocol/bytes.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { CheckFlowInit } from './definition/check-flow.ts';
import type { WrittenFlow } from './definition/flow-fields.ts';
import type { FlowStanding } from './recurring/recurring-state.ts';
import type { StandingStore } from './recurring/run-recurring.ts';
import { type FlowEntry, FlowJournal } from './running/flow-journal.ts';

export const flowFormat = 1;

export interface FlowOrder extends Pick<CheckFlowInit, 'set'> {
  readonly format: number;
  readonly flow: WrittenFlow;
  /** The files that the requester attached. */
  readonly files: readonly FileReference[];
  readonly baseCommit?: string | undefined;
  /** An earlier run, and its steps that need not be done again. */
  readonly from?: { readonly id: string; readonly steps: readonly string[] } | undefined;
}

export interface FlowCheckpoint {
  readonly format: number;
  /** The key that every runner of this run uses, so that answers reach the current runner. */
  readonly key: string;
  /** Files that hold the older journal entries. Each file is written once, and `entries` holds the rest. */
  readonly pages: readonly FileReference[];
  readonly entries: readonly FlowEntry[];
  readonly standing?: FlowStanding | undefined;
}

const pageLength = 64 * 1024;
/** Together with the steps' own files, this stays below a checkpoint's file limit. */
const pagesMax = 100;

export function checkFlowFormat(format: unknown): void {
  if (format !== flowFormat) {
    throw new AmpError(
      'AMP-1007',
      `The flow has format ${String(format)}; this release reads ${flowFormat}.`,
    );
  }
}

/** `read` holds the pages that were fetched before, by hash. */
export async function readFlowEntries(
  agent: Agent,
  saved: FlowCheckpoint,
  read = new Map<string, readonly FlowEntry[]>(),
): Promise<readonly FlowEntry[]> {
  checkFlowFormat(saved.format);
  for (const page of saved.pages) {
    if (!read.has(page.sha256)) {
      read.set(page.sha256, JSON.parse(readUtf8(await agent.blobs.get(page)) ?? ''));
    }
  }
  return [...saved.pages.flatMap(({ sha256 }) => read.get(sha256)!), ...saved.entries];
}

export async function openFlowStore(
  runner: Agent,
  task: QueuedTask<FlowOrder, FlowCheckpoint>,
  first: FlowCheckpoint,
  lost: AbortSignal,
): Promise<StandingStore> {
  let { pages, standing } = first;
  let journal = new FlowJournal({ entries: await readFlowEntries(runner, first), save, lost });
  let pagedCount = journal.entries.length - first.entries.length;

  async function save(all: readonly FlowEntry[]): Promise<void> {
    lost.throwIfAborted();
    if (pages.length >= pagesMax) {
      pages = [];
      pagedCount = 0;
    }
    const text = JSON.stringify(all.slice(pagedCount));
    if (text.length > pageLength) {
      pages = [...pages, await runner.blobs.put('journal.json', 'application/json', utf8(text))];
      pagedCount = all.length;
    }
    const files = [...pages, ...all.flatMap((entry) => (entry.type === 'answered' ? entry.files : []))];
    await task.checkpoint({ ...first, pages, entries: all.slice(pagedCount), standing }, { files });
  }

  return {
    get standing() {
      return standing;
    },
    get journal() {
      return journal;
    },
    async keep(next, isNewRound = false) {
      await journal.kept();
      standing = structuredClone(next);
      if (isNewRound) {
        journal = new FlowJournal({ save, lost });
        pages = [];
        pagedCount = 0;
      }
      await save(journal.entries);
    },
  };
}
