/** Adds team memory and the hooks to an MCP server whose flags ask for them. */

import { searchDocuments } from '../../apps/documents/client/index.ts';
import { goodScore } from '../../apps/documents/client/passage.ts';
import type { Agent } from '../../client/connection/index.ts';
import { adapters } from '../../server/assistants/adapters/index.ts';
import { openHookSocket } from '../../server/assistants/hook-socket.ts';
import { createNoteTools } from '../../server/assistants/notes/note-tools.ts';
import { listOwnFolder, openTeamMemory } from '../../server/assistants/notes/team-memory.ts';
import type { WakerInit } from '../../server/assistants/waker.ts';
import { openWindow } from '../../server/assistants/window.ts';
import { findWorkspace } from '../../server/assistants/workspace.ts';

export async function openPeer(given: Omit<WakerInit, 'adapter'>, folder: string, product = '') {
  const init = { ...given, workspace: await findWorkspace(folder) };
  const memory = openTeamMemory(init);
  memory.lessons.review().catch(init.onProblem);

  const adapter = adapters[product];
  const hooks = adapter && (await openHookSocket(product, openWindow({ ...init, product, adapter, memory })));
  return { tools: createNoteTools(memory), hooks };
}

/** Whether this machine's open notes answer a request, so that the assistant need not. */
export async function isAnsweredByNotes(agent: Agent, query: string): Promise<boolean> {
  const among = await listOwnFolder();
  if (among.length === 0) return false;
  const { passages } = await searchDocuments(agent, query.slice(0, 1_000).toWellFormed(), {
    among,
    followLinks: false,
    limit: 1,
  });
  return passages.some(({ score, isRestricted }) => score >= goodScore && !isRestricted);
}
