/** What a guest may do: search the named folders, and run a job with the named agents. Everything else is refused. */
import type { GuestLimits } from '../../protocol/privacy/index.ts';
import type { Operation } from './operations.ts';

export const guestOperations: ReadonlySet<string> = new Set<Operation>([
  'GET /agents',
  // The list is empty for a guest.
  'GET /shared-models',
  'HEAD /blobs/:sha256',
  'GET /blobs/:sha256',
  'PUT /blobs/:sha256',
  'POST /page/search',
  'POST /page/sources/:operation',
  'POST /v1/chat/completions',
  'POST /mcp',
  'GET /mcp',
  'DELETE /mcp',
  'tool ask',
  'tool job',
  'tool search_documents',
  'say join',
  'say signature',
  'say ping',
  'say pong',
  'say receipt',
  'say query',
  // The node answers that a guest must use mail.
  'say call',
  'say moderate',
  'say question',
  'say broadcast',
  'say invite',
  'say progress',
  'say proposal',
  'say review',
  'say concern',
  'say cancel',
  'say dissolve',
  'space speak',
  'space invite',
  'query agents',
  'query discover',
  'query machines',
  'query credential',
  'query spaces',
  'query space',
]);

/** Whether a client with these limits may know that an agent exists. */
export function maySeeAgent(limits: GuestLimits | undefined, agent: unknown): boolean {
  return limits === undefined || [...limits.folders, ...limits.agents].some((did) => did === agent);
}

/** Whether a guest's agent may send a message there. Folders get only questions, and nothing goes to the commons. */
export function mayGuestAddress(
  { folders, agents }: GuestLimits,
  self: string,
  { type, to, space }: { readonly type: string; readonly to?: unknown; readonly space?: unknown },
): boolean {
  if (space === 'commons') return false;
  if (to === undefined) return space !== undefined;
  return [self, ...(type === 'question' ? folders : agents)].some((did) => did === to);
}
