/** The HTTP routes that list and reset the records of rated skills and votes. */
import express, { type RequestHandler, type Response } from 'express';
import * as z from 'zod';
import { matchSchema } from '../../protocol/decode.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import * as f from '../../protocol/message-fields.ts';
import { type SkillRecord, writeRatedTask } from '../../protocol/selection/index.ts';
import type { Route } from '../permissions/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

const resetForm = z.strictObject({
  /** A skill or a vote's `record`, with its environment as in `draft~staging`. */
  name: f.name,
  /** @default both */
  kind: z.enum(['skill', 'vote']).optional(),
  /** A name or a DID. @default all agents */
  agent: f.line.optional(),
});

export function serveSkillRecords(
  peer: MeshPeer,
  serve: (route: Route, ...handlers: RequestHandler<Record<string, string>>[]) => void,
  answer: (answered: Checked<unknown>, response: Response) => void,
): void {
  serve('GET /skill-records', (_request, response) => void response.json(peer.listSkillRecords()));
  serve('POST /skill-records/reset', express.json({ limit: '4kb' }), ({ body }, response) => {
    const read = matchSchema(resetForm, body);
    answer(read.ok ? resetRecords(peer, read.value) : read, response);
  });
}

/** Returns the records that are gone. */
function resetRecords(
  peer: MeshPeer,
  { name, kind, agent }: z.infer<typeof resetForm>,
): Checked<{ readonly reset: readonly SkillRecord[] }> {
  const reset = peer
    .listSkillRecords()
    .filter((record) => writeRatedTask(record) === `${kind ?? record.kind}:${name}`)
    .filter((record) => agent === undefined || agent === record.agent || agent === record.agentName);

  if (reset.length === 0) {
    const whose = agent === undefined ? '' : ` for ${agent}`;
    return refuse('AMP-1502', `This node has no record of ${name}${whose}.`, 'name');
  }
  for (const record of reset) peer.learning.ratings.reset(record, agent && record.agent);
  return accept({ reset });
}
