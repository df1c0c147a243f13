/**
 * A Byzantine node that sends conflicting votes to two halves of the members and withholds the evidence. It is used
 * only by `ampmesh demo latency` and its test.
 */
import { parseArgs } from 'node:util';
import type { VoteFault } from '../../node/runtime/decisions/index.ts';
import { startNode } from '../../node/start-node.ts';
import type { Sha256 } from '../../protocol/brand.ts';
import { resolveSettings } from '../../server/settings.ts';

const { values: flags } = parseArgs({
  allowPositionals: true,
  options: {
    name: { type: 'string' },
    data: { type: 'string' },
    mesh: { type: 'string' },
    port: { type: 'string' },
    listen: { type: 'string' },
    bootstrap: { type: 'string' },
  },
});

/** A hash that matches no proposed value. */
const madeUp = 'f'.repeat(64) as Sha256;

const lie: VoteFault = ({ toIndex, message, sign }) => {
  if (message.type === 'undecided') return message;
  if (message.type !== 'vote') return undefined;
  const { sig: _, ...vote } = message.vote;
  return { type: 'vote', vote: sign({ ...vote, value: toIndex % 2 === 0 ? madeUp : null, validRound: -1 }) };
};

const { values } = resolveSettings({ flags: { ...flags }, environment: process.env, file: undefined });
const node = await startNode({
  ...values,
  voteFault: lie,
  onFatal: () => process.exit(1),
});
const facts = { msg: 'ready', did: node.did, agentUrl: node.agentUrl, tokenFile: node.tokenFile };
process.stderr.write(`${JSON.stringify({ ...facts, addresses: node.transport.addresses() })}\n`);
process.once('SIGTERM', () => void node.stop());
