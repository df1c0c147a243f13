/**
 * The LLM agent that a node starts for a requester whose job no LLM agent can lead. It uses the best shared model, calls it
 * with the requester's token, and works for nobody else.
 */
import { promisify } from 'node:util';
import express from 'express';
import * as z from 'zod';
import { attachmentReader } from '../../agents/documents/attachment-reader.ts';
import { openMeshModel } from '../../agents/providers/mesh-model.ts';
import { meshModelChoice } from '../../agents/yaml/agent-fields.ts';
import { connectAgent, createAgentKey } from '../../client/connection/index.ts';
import { serveLead } from '../../client/llm/index.ts';
import { openAiAccessOf } from '../../client/models/index.ts';
import type { IntegrationHandler, IntegrationHost } from '../../node/http/integrations.ts';
import { type Access, hasRight } from '../../node/permissions/index.ts';
import * as f from '../../protocol/message-fields.ts';
import { accessOfCall, type Callers } from './callers.ts';
import type { IntegrationCaller } from './delegate.ts';

const readJson = promisify(express.json({ limit: '1kb' }));
const requestSchema = z.object({ requester: f.did, isForOthers: z.boolean() });
/** A requester is needed only until its team has formed. */
const requestersMax = 1_000;
/** The servers apply their own limits. */
const callsAtOnce = 64;
const sharedName = 'shared-lead';

export function openLeadIntegration(callers: Callers, host: IntegrationHost): IntegrationHandler {
  const leadOf = callers.keep('lead', (caller) => openLead(caller, host));
  return async (request, response) => {
    await readJson(request, response);
    const asked = requestSchema.safeParse(request.body).data;
    if (asked === undefined)
      return void response.status(400).json({ error: 'Send { requester, isForOthers }.' });
    const lead = await leadOf(response, asked.isForOthers ? sharedName : 'lead');
    response.json({ did: await lead.admit(asked.requester, accessOfCall(response)) });
  };
}

function openLead({ name, findNodes, onProblem }: IntegrationCaller, { agentToken }: IntegrationHost) {
  const requesters = new Set<string>();
  let starting: ReturnType<typeof start> | undefined;
  let isBusy = () => false;

  async function start(access: Access) {
    const { url, token } = (await findNodes(true))[0]!;
    // A token that may only ask cannot bid. Its lead is the machine's, and gets no restricted tool.
    const mayBid = hasRight(access, 'join');
    const nodes = [{ url, token: mayBid ? token : agentToken }];
    const agent = await connectAgent({ nodes, name, key: await createAgentKey(), transient: true });
    const model = openMeshModel(meshModelChoice('auto'), () => ({ ...openAiAccessOf(agent), apiKey: token }));
    await model.call.readWindow?.();
    const sharedToolsScope = mayBid && name !== sharedName ? 'own' : 'open';
    const init = {
      can: 'Answers questions',
      models: [model],
      budget: { callsAtOnce },
      attachmentReader,
      onProblem,
    };
    const lead = serveLead(agent, { ...init, sharedToolsScope }, (did) => requesters.has(did));
    isBusy = lead.isBusy;
    agent.on('over', () => {
      lead.stop();
      starting = undefined;
    });
    return agent;
  }

  return {
    async admit(requester: string, access: Access): Promise<string> {
      requesters.delete(requester);
      requesters.add(requester);
      if (requesters.size > requestersMax) requesters.delete(requesters.values().next().value!);
      starting ??= start(access);
      const agent = await starting.catch((error: unknown) => {
        starting = undefined;
        throw error;
      });
      return agent.did;
    },
    isBusy: () => isBusy(),
    // A failure to start was reported to its caller.
    close: () => void starting?.then((agent) => agent.close()).catch(() => undefined),
  };
}
