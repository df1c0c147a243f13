/** Each agent's record in the skills and votes that agents have rated. An operator can reset one. */
import { useState } from 'preact/hooks';
import { nameRatedAgent, nameRecord } from '../../../protocol/selection/describe-records.ts';
import type { SkillRecord } from '../../../protocol/selection/index.ts';
import { inPercent } from '../parts/format.ts';
import { postToNode } from '../parts/node-calls.ts';
import { useNode } from '../parts/node-data.ts';
import { button, card, failure, rowsTable, small } from '../parts/tags.ts';

interface SkillRecordsProps {
  /** Shows only the agent of this name. */
  readonly agentName?: string | undefined;
  readonly mayReset: boolean;
}

export function SkillRecords({ agentName, mayReset }: SkillRecordsProps) {
  const { value = [] } = useNode<readonly SkillRecord[]>('skill-records', { pace: 'slow' });
  const [error, setError] = useState<string>();
  const records = value.filter((record) => agentName === undefined || record.agentName === agentName);
  if (records.length === 0) return null;

  function reset(record: SkillRecord): void {
    const name = nameRecord(record);
    if (!confirm(`Should this node forget the ratings of ${nameRatedAgent(record)} in ${name}?`)) return;

    postToNode('skill-records/reset', { kind: record.kind, name, agent: record.agent }).then(
      () => setError(undefined),
      (cause: Error) => setError(cause.message),
    );
  }

  const rows = records.map((record) => [
    [nameRecord(record), record.kind === 'vote' && small('votes')],
    nameRatedAgent(record),
    inPercent(record.quality),
    String(record.ratingCount),
    ...(mayReset ? [button('Reset', () => reset(record))] : []),
  ]);
  const columns = ['Skill', 'Agent', 'Right', 'Ratings', ...(mayReset ? ['Record'] : [])];
  return card('Rated skills', rowsTable(columns, rows), failure(error));
}
