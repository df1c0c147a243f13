/** Runs on the Raft leader. Authenticates each queue request and checks that the owner of the queue permits it. */

import * as z from 'zod';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import type { PayerTerms } from '../../../protocol/calls/index.ts';
import { compileIfHot } from '../../../protocol/decode.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import { readJsonObject } from '../../../protocol/json.ts';
import { limits } from '../../../protocol/limits.ts';
import * as f from '../../../protocol/message-fields.ts';
import { edgeSchemas } from '../../../protocol/messages.ts';
import { credentialSchema, type Identity } from '../../../protocol/privacy/index.ts';
import {
  permitBytes,
  type QueueCall,
  queueRoles,
  type ReadQueueCall,
  readQueueRequest,
} from '../../../protocol/queue/index.ts';
import { readLine } from '../../../protocol/raft/index.ts';
import { attachmentSchema } from '../../../protocol/records.ts';
import { checkSignature } from '../../../protocol/signing/signing.ts';
import type { PeerCore } from '../core/index.ts';
import type { TokenService } from '../tokens/index.ts';
import type { LeaderClock } from './leader-clock.ts';

const messageSchema = edgeSchemas.queue.loose();
const callerSchema = z.object({
  role: z.enum(queueRoles),
  attachment: attachmentSchema.loose(),
  /** `true` stands for a built-in token, whose key is the node's key. */
  credential: z.union([z.literal(true), credentialSchema]).optional(),
  machine: z.object({ name: z.string(), labels: z.array(z.string()).readonly() }).optional(),
  actsForOthers: z.boolean().optional(),
  partAudience: z.array(z.string()).readonly().optional(),
  isDelegate: z.boolean().optional(),
  /** Who pays for the tasks that the caller adds without a pass. */
  payer: z.string().optional(),
});
export type Caller = z.infer<typeof callerSchema>;
/** Cache size for verified callers and permits. Heuristic: more than the number of workers in a large mesh. */
const rememberedMax = 4_096;

/** Encodes a request as one tab-separated line: the node's call id, the caller and the agent's message. */
export function writeCallLine(id: string, caller: Caller, message: object): string {
  return `${id}\t${JSON.stringify(caller)}\t${JSON.stringify(message)}`;
}

interface CallReaderParts {
  readonly core: PeerCore;
  readonly tokens: TokenService;
  readonly leaderClock: LeaderClock;
}

/** `mayForward` names the nodes that may send the requests of other nodes' agents. */
export function createCallReader(
  { core, tokens: { identities, payers }, leaderClock }: CallReaderParts,
  isTrusted: (node: NodeId) => boolean,
  mayForward: (node: NodeId) => boolean = () => false,
): ReadQueueCall {
  const callers = new Map<string, Caller & { readonly signer: string | undefined }>();
  const permits = new Set<string>();

  const readLeaderTimeMs = () => core.clock.nowMs() - leaderClock.clockErrorMs();

  /** How far a node's clock is behind the leaders' median time. It is 0 for a clock that is ahead. */
  function measureLagMs(node: string): number {
    const aheadOfThisNodeMs = core.clocks.aheadMsOf(node);
    const aheadOfLeadersMs = aheadOfThisNodeMs + leaderClock.clockErrorMs();
    return Math.max(0, -aheadOfLeadersMs);
  }

  /**
   * A node dates its agents' attachments with its own clock, so a lagging node gets a grace period. That
   * period has a limit, because a node can fake its lag.
   */
  function hasExpired({ node, expiresAt }: Caller['attachment']): boolean {
    const graceMs = limits.clockSkewMs + Math.min(measureLagMs(node), limits.attachmentLifetimeMs);
    return expiresAt + graceMs < readLeaderTimeMs();
  }

  function readCaller(text: string) {
    if (callers.has(text)) return callers.get(text);
    const caller = readJsonObject(text, 4_096).ok ? readLine(callerSchema, text) : undefined;
    if (caller?.attachment.mesh !== core.mesh) return undefined;
    if (!core.decoding.isAttachmentSigned(caller.attachment, core.keys)) return undefined;
    if (callers.size >= rememberedMax) callers.clear();
    const { attachment, credential } = caller;
    const signer =
      credential === true
        ? attachment.node
        : identities.verify(attachment.agent, credential, readLeaderTimeMs());
    callers.set(text, { ...caller, signer });
    return callers.get(text);
  }

  function isPermitted(agent: string, { did, sig }: { readonly did: string; readonly sig: string }): boolean {
    const key = `${agent} ${did} ${sig}`;
    if (permits.has(key)) return true;
    if (!checkSignature(core.keys, { signer: did as Did, bytes: permitBytes(core.mesh, agent), sig })) {
      return false;
    }
    if (permits.size >= rememberedMax) permits.clear();
    permits.add(key);
    return true;
  }

  function readCall(
    node: NodeId,
    line: string,
    [id = '', callerText = '', text = '']: readonly string[],
  ): Checked<QueueCall> {
    const caller = readCaller(callerText);
    const isFromWrongNode = caller !== undefined && caller.attachment.node !== node && !mayForward(node);
    if (caller === undefined || isFromWrongNode || hasExpired(caller.attachment)) {
      return refuse('AMP-1101', 'The agent is not connected to the node that sent this request for it.');
    }
    const json = readJsonObject(text);
    if (!json.ok) return json;
    const message = compileIfHot(messageSchema).safeParse(json.value).data;
    if (message === undefined) return refuse('AMP-1005', 'The message is not of type `queue`.');
    const request = readQueueRequest(message);
    if (!request.ok) return request;
    const { agent, name = agent.slice(-8) } = caller.attachment;
    const { owner, ticket = id } = message;
    if (owner !== undefined && !isPermitted(agent, owner)) {
      return refuse('AMP-1101', "The owner's authorization is for a different agent.", 'owner');
    }
    const home = caller.attachment.node as NodeId;
    const isPersonal = !identities.mayMachine(home, 'administer');
    const role = caller.role === 'operator' && (isPersonal || !isTrusted(home)) ? 'agent' : caller.role;
    const identify = () => ({
      ...identities.resolve(agent, caller.signer, home),
      machine: core.nameOfNode(home),
      actsForOthers: caller.actsForOthers,
    });

    function findBatchOwner(queue: string): Identity | undefined {
      const signer = identities.verifyMandate(
        credentialSchema.safeParse(message!.mandate).data,
        [queue],
        home,
      );
      return signer === undefined ? undefined : identities.resolve(agent, signer, home);
    }

    function findPayer(index: number): PayerTerms | undefined {
      const shown = payers.read(message!.payers?.[index] ?? undefined);
      if (shown !== undefined) return { name: shown.name, run: shown.run };

      const own = isPersonal ? identify() : undefined;
      const name = own === undefined ? caller!.payer : (own.person ?? own.machineOwner);
      return name === undefined ? undefined : { name };
    }

    return accept({
      node,
      id,
      agent,
      name,
      machine: caller.machine,
      owner: owner?.did ?? agent,
      identity: core.instances.find(agent)?.identity,
      isSameAgent: (other) => core.instances.mayActFor(agent, other),
      role,
      isPersonal,
      isDelegate: caller.isDelegate === true && !isPersonal,
      isNodeOperator: caller.role === 'operator',
      partAudience: caller.partAudience,
      identify,
      findBatchOwner: message.mandate && (() => findBatchOwner(request.value.queue)),
      findPayer,
      ticket,
      request: request.value,
      line,
    });
  }

  return (from, line) => {
    const fields = line.split('\t', 3);
    const [id = ''] = fields;
    return compileIfHot(f.ticket).safeParse(id).success
      ? { id, call: readCall(from, line, fields) }
      : undefined;
  };
}
