/** An owner's side of an announced operation, such as a query. The caller has checked that the sender may use the source. */
import * as z from 'zod';
import type { IncomingCall } from '../../../client/internal.ts';
import { operationRequestSchema } from '../../../protocol/sources/index.ts';
import type { DocumentSource } from './passage.ts';

export const operationMessageSchema = z.object({
  kind: z.literal('source'),
  operation: operationRequestSchema,
});
export type OperationMessage = z.infer<typeof operationMessageSchema>;

/** A piece fits into one message, so that no copy of a result enters a node's file store. */
const pieces = /.{1,24000}/gsu;

/** Streams the result's JSON, and returns its last piece. `record` writes the access log before anything is sent. */
export async function answerOperation(
  source: DocumentSource,
  { operation }: OperationMessage,
  { emit, signal }: Partial<Pick<IncomingCall, 'emit' | 'signal'>>,
  record: (action: string, sent?: unknown) => void,
) {
  if (source.share === 'answers') return { isWithheld: true };
  if (source.operate === undefined) throw new Error('it can only be searched');

  const reply = await source.operate(operation, signal).catch((error: unknown) => {
    record(`failed ${operation.kind}`);
    throw error;
  });
  const isIdlePoll = 'cursor' in operation && 'records' in reply && reply.records.length === 0;
  if (!isIdlePoll) {
    record(
      operation.kind,
      reply.coverage.read.map(({ name }) => ({ file: name })),
    );
  }

  const text = JSON.stringify(reply);
  const textPieces = emit === undefined ? [text] : [...text.match(pieces)!];
  const result = textPieces.pop();
  for (const piece of textPieces) await emit!(piece);
  return { result };
}
