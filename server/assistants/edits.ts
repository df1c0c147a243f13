/** Warns an assistant before it edits a file on which another agent has left a fresh trace. */
import { listFreshEdits } from '../../apps/build/board/file-traces.ts';
import type { Board } from '../../apps/build/board/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { fenceText, oneLine } from '../../protocol/models/fence.ts';
import { predictClashes } from '../../protocol/negotiation/index.ts';
import { readWork } from '../mcp/announcements.ts';
import type { Reminder } from './reminders.ts';

const editorsShownMax = 5;

/** One warning for each other editor of these files. A warning quotes that agent, so it belongs in a tool result. */
export async function listEditWarnings(board: Board, paths: readonly string[]): Promise<Reminder[]> {
  const agent = await board.connection.agent();
  const edits = await listFreshEdits(board, paths.length === 1 ? paths[0] : '');

  const nowMs = Date.now();
  const toUse = (editor: string, resource: string, forMs: number) => ({
    id: editor,
    agent: editor as Did,
    resource,
    mode: 'write' as const,
    fromMs: nowMs,
    untilMs: nowMs + forMs,
    leaseUntilMs: nowMs + forMs,
  });
  const planned = paths.map((path) => toUse(agent.did, path.normalize(), 1));
  const running = edits.flatMap(({ path, editors, freshForMs }) =>
    editors.map((editor) => toUse(editor, path, freshForMs)),
  );
  const rivals = predictClashes([...planned, ...running], nowMs)
    .filter(({ first, second }) => first.agent === agent.did || second.agent === agent.did)
    .map(({ first, second }) => (first.agent === agent.did ? second : first));
  if (rivals.length === 0) return [];

  const byEditor = [...Map.groupBy(rivals, (use) => use.agent)].slice(0, editorsShownMax);
  const known = await agent.listAgents(byEditor.map(([did]) => did));
  return byEditor.map(([did, uses]) => {
    const {
      name,
      isOnline,
      capabilities = [],
    } = known.find((attachedAgent) => attachedAgent.did === did) ?? {};
    const files = oneLine(uses.map(({ resource }) => resource).join(', '), 400);
    const text = `Edited recently: ${files}\n${oneLine(readWork(capabilities) ?? 'It has not announced its work.', 500)}`;
    return {
      keys: uses.map(({ resource }) => `edit ${did} ${resource}`),
      line: fenceText({
        origin: `current work (${isOnline ? 'online' : 'away'})`,
        sender: { did, name },
        text,
      }),
    };
  });
}
