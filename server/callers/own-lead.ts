/**
 * The LLM agent that a node starts for a requester whose job no LLM agent can lead. It uses the best shared model, calls it
 * with the requester's token, and works for nobody else.
 */
import { promisify } from 'node:util';
import express from 'express';
import * as z from 'zod';
import { serveLead } from '../../apps/llm/agent/index.ts';
import { meshModelChoice } from '../../apps/llm/agent-file/agent-fields.ts';
import { openMeshModel } from '../../apps/llm/providers/mesh-model.ts';
import { attachmentReader } from '../../apps/sources/attachment-reader.ts';
import { connectAgent, createAgentKey } from '../../client/connection/index.ts';
import { fetchModels, openAiAccessOf } from '../../client/models/index.ts';
import type { IntegrationHandler, IntegrationHost } from '../../node/http/integrations.ts';
import { type Access, hasRight } from '../../node/permissions/index.ts';
import { BoundedSet } from '../../protocol/collections/bounded.ts';
import { AmpError } from '../../protocol/errors.ts';
import * as f from '../../protocol/message-fields.ts';
import { matchModels } from '../../protocol/models/shared-models.ts';
import { accessOfCall, type Callers } from './callers.ts';
import type { IntegrationCaller } from './delegate.ts';

const readJson = promisify(express.json({ limit: '1kb' }));
const requestSchema = z.object({
  requester: f.did,
  isForOthers: z.boolean(),
  model: z.string().max(200).optional(),
});
/** A requester is needed only until its team has formed. */
const requestersMax = 1_000;
/** The servers apply their own limits. */
const callsAtOnce = 64;
const leadsMax = 64;
const sharedName = 'shared-lead';

export function openLeadIntegration(callers: Callers, host: IntegrationHost): IntegrationHandler {
  const leadsOf = callers.keep('lead', (caller) => openLeads(caller, host));
  return async (request, response) => {
    await readJson(request, response);
    const asked = requestSchema.safeParse(request.body).data;
    if (asked === undefined) {
      return void response.status(400).json({ error: 'Send { requester, isForOthers }.' });
    }
    const leads = await leadsOf(response, asked.isForOthers ? sharedName : 'lead');
    response.json({ did: await leads.of(asked.model).admit(asked.requester, accessOfCall(response)) });
  };
}

/**
 * A caller's lead agents: one lead uses the best model, and there is another for each model that the caller has
 * named.
 */
function openLeads(caller: IntegrationCaller, host: IntegrationHost) {
  const leads = new Map<string | undefined, ReturnType<typeof openLead>>();
  return {
    of(model: string | undefined) {
      if (!leads.has(model) && leads.size >= leadsMax) {
        throw new AmpError('AMP-1502', `A caller can have agents for at most ${leadsMax} shared models.`);
      }
      return leads.get(model) ?? leads.set(model, openLead(caller, host, model)).get(model)!;
    },
    isBusy: () => [...leads.values()].some((lead) => lead.isBusy()),
    close() {
      for (const lead of leads.values()) lead.close();
    },
  };
}

function openLead(
  { name, findNodes, onProblem }: IntegrationCaller,
  { agentToken }: IntegrationHost,
  only?: string,
) {
  const requesters = new BoundedSet<string>(requestersMax);
  let starting: ReturnType<typeof start> | undefined;
  let isBusy = () => false;

  async function start(access: Access) {
    const { url, token } = (await findNodes(true))[0]!;
    // A token that may only ask cannot bid. Its lead is the machine's, and gets no restricted tool.
    const mayBid = hasRight(access, 'join');
    const nodes = [{ url, token: mayBid ? token : agentToken }];
    const agent = await connectAgent({
      nodes,
      name: only?.slice(-64) ?? name,
      key: await createAgentKey(),
      transient: true,
    });
    const findAccess = () => ({ ...openAiAccessOf(agent), apiKey: token });
    const model = openMeshModel(meshModelChoice(only ?? 'auto'), findAccess);
    await model.call.readWindow?.();
    // The bid states the price, so that a vote can ask the cheaper models first.
    const price =
      only === undefined ? undefined : matchModels(await fetchModels(findAccess()), only)[0]?.price;
    const sharedToolsScope = mayBid && name !== sharedName ? 'own' : 'open';
    const init = {
      can: 'Answers questions',
      models: [{ ...model, ...(price && { price }) }],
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
