/** Tells the requester what the team does, in plain words: "Reading page 4 of lease.pdf". */

import { speakerOf } from '../../../../protocol/job/job-signals.ts';
import type { JobView } from '../../../../protocol/job/job-view.ts';
import { readJobMessage } from '../../../../protocol/job/messages.ts';
import type { Envelope } from '../../../../protocol/messages.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import type { AskInit } from './ask-types.ts';
import type { JobLog } from './job-log.ts';

export function followActivity(log: JobLog, { onActivity }: AskInit): void {
  if (onActivity === undefined) return;
  const seen = new Set<string>();
  /** A direct job that moves to a space repeats its first steps. */
  const shownDirectly = new Set<string>();
  function look(): void {
    for (const entry of log.entries().filter(({ id }) => !seen.has(id))) {
      seen.add(entry.id);
      const line = describeActivity(entry, log.view());
      if (line === undefined || (log.isStored && shownDirectly.delete(line))) continue;
      if (!log.isStored) shownDirectly.add(line);
      onActivity!(line);
    }
  }
  look();
  log.onChange(look);
}

/** Returns `undefined` for an entry that only the protocol needs. */
export function describeActivity(entry: Envelope, { asker, team }: JobView): string | undefined {
  const { doing, team: { isLead, award, verdict, brief } = {} } = readJobMessage(entry);
  const name = (entry.type === 'progress' && speakerOf(entry, asker).name) || entry.name || 'An agent';
  const passages = [...(brief?.passages ?? []), ...(brief?.research?.passages ?? [])];
  const owners = [...new Set(passages.map(({ by }) => by))];
  const helper = team?.bids.find(({ agent }) => agent === award?.to)?.name;
  const task = team?.plan?.tasks.find(({ id }) => id === award?.task)?.text;
  const line =
    (owners.length > 0 && `Found passages in ${owners.join(', ')}`) ||
    (isLead && `Asking ${name} to ${team?.leads[0] === entry.from ? 'write the answer' : 'take over'}`) ||
    (helper && `Asking ${helper}${task === undefined ? '' : `: ${task}`}`) ||
    (verdict && `The vote chose: ${verdict.outcome}`) ||
    (doing && describeDoing(name, doing));
  return line ? oneLine(line, 300) : undefined;
}

/** A member reports its activity as the rest of a sentence that begins with its name. */
function describeDoing(name: string, doing: string): string | undefined {
  // The draft itself is streamed.
  if (doing.startsWith('writes: ')) return undefined;
  if (!/^is \w+ing\b/.test(doing)) return `${name} ${doing.replace(/: ampmesh approvals .*/, '')}`;
  return doing[3]!.toUpperCase() + doing.slice(4);
}
