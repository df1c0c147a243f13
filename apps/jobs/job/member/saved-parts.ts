/**
 * Checkpoints of an expert's unfinished part, saved in the job's space so that it or a similar agent can resume after a
 * crash.
 */

import { whileKeepingState } from '../../../../client/internal.ts';
import type { KeptState } from '../../../../client/queue/index.ts';
import type { Space } from '../../../../client/space/index.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { jobMessage, readJobMessage } from '../../../../protocol/job/messages.ts';
import { errorTextOf } from '../retry.ts';
import type { Action, GrantedCall } from './member-types.ts';

export interface SavedPart {
  /** The id of a requirement. */
  readonly part: string;
  readonly state: unknown;
}

/** The latest of each part. */
export function listSavedParts(space: Space): readonly SavedPart[] {
  return [...findSavedParts(space)].map(([part, { state }]) => ({ part, state }));
}

/** Returns the latest checkpoint of each part, with the time of its entry. */
export function findSavedParts(space: Space) {
  const latest = new Map<string, { readonly state: unknown; readonly at: number }>();
  for (const entry of space.entries()) {
    const { saved } = readJobMessage(entry);
    if (saved !== undefined) latest.set(saved.part, { state: saved.state, at: entry.at });
  }
  return latest;
}

/** Runs `work` with a checkpoint for one part of a job. Every member of the job can read and write the checkpoint. */
export function withCheckpoints<State, Result = readonly Action[]>(
  { space, agent }: Pick<GrantedCall, 'space' | 'agent'>,
  part: string,
  work: (kept: KeptState<State>) => Result | Promise<Result>,
): Promise<Result> {
  if (space === undefined) {
    throw new AmpError('AMP-1502', 'Checkpoints need the `situation` object that `runExpert` passes.');
  }
  return whileKeepingState<State, Result>(
    {
      first: structuredClone(listSavedParts(space).find((savedPart) => savedPart.part === part)?.state) as
        | State
        | undefined,
      save: (state) => space.post(jobMessage(space.id, { saved: { part, state } })),
      onProblem: (problem) =>
        agent.report(new AmpError('AMP-1522', `No checkpoint: ${errorTextOf(problem)}`)),
    },
    work,
  );
}
