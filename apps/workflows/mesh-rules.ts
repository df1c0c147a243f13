/**
 * Mesh-wide rules that apply to all workflows. Only an operator can set them. They are signed, and the latest version
 * applies.
 */

import type { Agent, AgentKey } from '../../client/connection/index.ts';
import { createChecker, QueueLink } from '../../client/internal.ts';
import type { Did } from '../../protocol/brand.ts';
import { toBase64Url } from '../../protocol/bytes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { rulesQueue } from '../../protocol/queue/requests.ts';
import { signingBytes } from '../../protocol/signing/canonical.ts';
import { checkRules } from './definition/check-flow.ts';
import type { FlowRules, WrittenRules } from './definition/flow-fields.ts';
import type { BindingRules } from './definition/flow-rules.ts';
import { checkFlowFormat, flowFormat } from './stored-flow.ts';

export interface SignedRules {
  readonly format: number;
  readonly mesh: string;
  readonly rules: FlowRules;
  readonly by: Did;
  /** Integer Unix ms. */
  readonly at: number;
  readonly sig: string;
}

const domain = 'amp/1/flow-rules';
/** How long rules are cached, and so the longest delay before new rules apply to a running workflow. */
const freshMs = 5_000;

/** Signs and stores new rules. `agent` must be attached with the operator's key. Earlier versions are retained. */
export async function setMeshRules(agent: Agent, written: WrittenRules, key: AgentKey): Promise<SignedRules> {
  const said = {
    format: flowFormat,
    mesh: agent.mesh,
    rules: checkRules(written),
    by: key.did,
    at: Date.now(),
  };
  const signed = { ...said, sig: toBase64Url(await key.sign(signingBytes(domain, said))) };
  await agent.queue(rulesQueue, { owner: key }).add(signed);
  return signed;
}

/**
 * Reads the latest rules. @throws AmpError AMP-2603 if their signature is invalid, so that no workflow runs without
 * them.
 */
export async function readMeshRules(agent: Agent): Promise<SignedRules | undefined> {
  const queue = agent.queue(rulesQueue);
  let latest: { readonly id: string; readonly addedAt: number } | undefined;
  for await (const record of queue.list('waiting')) {
    if (record.addedAt >= (latest?.addedAt ?? 0)) latest = record;
  }
  if (latest === undefined) return undefined;
  const signed = await new QueueLink(agent, rulesQueue).unpack<SignedRules>(
    (await queue.show(latest.id)).input,
  );
  checkFlowFormat(signed?.format);
  const { sig, ...said } = signed;
  if (
    said.mesh === agent.mesh &&
    (await createChecker()({ signer: said.by, bytes: signingBytes(domain, said), sig }))
  ) {
    return signed;
  }
  throw new AmpError(
    'AMP-2603',
    "The signature of the mesh's rules is invalid. An operator must set them again.",
  );
}

/** Returns a function that yields the current mesh rules and the workflow's own rules. A run must obey both sets. */
export function followRules(agent: Agent, own?: FlowRules): () => Promise<readonly BindingRules[]> {
  let last: { readonly atMs: number; readonly read: Promise<SignedRules | undefined> } | undefined;
  return async () => {
    if (last === undefined || Date.now() - last.atMs > freshMs) {
      last = { atMs: Date.now(), read: readMeshRules(agent) };
    }
    const signed = await last.read;
    return [...(signed ? [{ ...signed.rules, isOfMesh: true }] : []), ...(own ? [own] : [])];
  };
}
