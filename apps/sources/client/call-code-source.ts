/** One request to a source in an agent's code. Its node enforces its audience. */
import type { Agent } from '../../../client/connection/index.ts';
import { reasonOf } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type Delegation, decide, type PrivateOwner } from '../../../protocol/privacy/index.ts';
import {
  isSourceRequest,
  type OperationRequest,
  type SourceReply,
  type SourceRequest,
  sourceReplySchema,
} from '../../../protocol/sources/index.ts';
import {
  checkLabel,
  declarations,
  describeHostedFault,
  identifyRequester,
  type Labelled,
  notInJob,
  readSource,
} from '../../documents/client/index.ts';
import { type AskOwnerInit, unwatchedAwayMs } from '../../documents/client/owner-protocol.ts';
import type { CodeSource } from './list-sources.ts';

type CodeReply = SourceReply & { readonly privateOwner: PrivateOwner | undefined };

/** Returns the reply of one replica, the reason why there is none, or `undefined` if the source is not for this requester. */
export async function callCodeSource(
  agent: Agent,
  source: CodeSource,
  request: SourceRequest | OperationRequest,
  init: AskOwnerInit & Labelled,
): Promise<CodeReply | string | undefined> {
  const { signal, delegation, timeoutMs, silenceMs } = init;
  const privateOwner = source.isRestricted ? await admitRequester(agent, source, delegation) : undefined;
  if (source.isRestricted && privateOwner === undefined) return undefined;
  if (typeof privateOwner === 'string') return privateOwner;

  const faults = await Promise.all(source.replicas.map(({ did }) => checkLabel(agent, did, init)));
  const replicas = source.replicas.filter((_, at) => faults[at] === undefined);
  if (replicas.length === 0) return faults[0];

  try {
    const asked = isSourceRequest(request)
      ? withoutHints(request)
      : { kind: 'operation', operation: request };
    const value = privateOwner && delegation ? { ...asked, delegation } : asked;
    const awayMsMax = source.placement.machine.isUnwatched ? unwatchedAwayMs : undefined;
    const output = await agent.calls.call(
      { skill: source.skill, value, signal, timeoutMs, silenceMs, awayMsMax, isIdempotent: true },
      { replicas: () => replicas, byMail: () => Promise.reject(new Error('its node takes no calls')) },
    );
    const { data } = sourceReplySchema.safeParse(output);
    return data === undefined ? 'its reply is invalid' : { ...data, privateOwner };
  } catch (error) {
    signal?.throwIfAborted();
    return error instanceof AmpError ? error.what : reasonOf(error);
  }
}

/** The hints are for folders. A skill refuses a field that its release does not know. */
function withoutHints({ skipsRecords, skipsLogs, skipsDiffsFor, ...request }: SourceRequest): SourceRequest {
  return request;
}

/** Returns the replica that stands for a private source in labels, a reason, or `undefined` for an outsider. */
export async function admitRequester(
  agent: Agent,
  { name, replicas }: CodeSource,
  delegation?: Delegation,
): Promise<PrivateOwner | string | undefined> {
  const inJob = delegation?.owners.find((owner) => replicas.some(({ did }) => did === owner.agent));
  const owner = inJob ?? { agent: replicas[0]!.did, epoch: 0 };
  const [{ rule }, requester] = await Promise.all([
    readSource(agent, owner.agent, delegation),
    identifyRequester(agent, delegation),
  ]);

  if (rule === undefined) return 'its audience cannot be read';
  if (!decide(requester, 'use', { kind: 'skill', name, ...rule }).isAllowed) return undefined;
  if (delegation !== undefined) return inJob ?? notInJob;
  return (declarations.get(agent)?.isHosted && describeHostedFault(rule, requester)) || owner;
}
