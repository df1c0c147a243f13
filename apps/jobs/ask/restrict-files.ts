/** Gives the files of a private question its audiences, so that no outsider can fetch one by its hash. */
import type { Agent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { readLabel } from '../../documents/client/index.ts';
import type { AskInit } from '../job/index.ts';

/** @throws AmpError AMP-1334 if the node fails */
export async function restrictFiles(agent: Agent, init: AskInit): Promise<void> {
  const { files = [], audience } = init;
  if (files.length === 0 || (audience ?? init.label) === undefined) return;

  const audiences = (await readLabel(agent, init)).map(({ rule }) => [
    ...(rule?.audience ?? []),
    ...(rule?.readers ?? []),
    ...(rule?.owner.signer ? [rule.owner.signer] : []),
  ]);
  const body = JSON.stringify(audience ? [audience, ...audiences] : audiences);

  for (const { sha256, name } of files) {
    // Forget the local copy, because uploading it again after a reconnection would lift the restriction.
    agent.blobs.forget?.(sha256);
    const { url, authorization } = agent.blobs.address(sha256);
    const response = await fetch(`${url}/audiences`, { method: 'PUT', headers: { authorization }, body });
    const reply = await response.text();

    if (response.status === 404) {
      init.onProblem?.(
        `This node cannot limit ${name}, so a member who knows its hash can fetch it. Upgrade the node.`,
      );
    } else if (!response.ok) {
      throw new AmpError('AMP-1334', `${name} could not be given an audience: ${reply.slice(0, 300)}.`);
    }
  }
}
