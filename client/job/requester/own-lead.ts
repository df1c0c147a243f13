/** If no LLM agent can lead a job, the requester's node starts one with a shared model. */
import type { Did } from '../../../protocol/brand.ts';
import type { JobOffer } from '../../../protocol/job/offer.ts';
import { matchModels } from '../../../protocol/shared-models.ts';
import { type Agent, readRequesterIdentity, waitFor } from '../../connection/index.ts';
import { passagesPart } from '../../documents/index.ts';
import { listModels, startOwnLead } from '../../models/index.ts';
import type { AskInit } from './ask-types.ts';
import { sendRequest } from './send-request.ts';

const offerMs = 10_000;

/** Whether the node may start a lead. If not, `troubles` names the servers that would have served and are down. */
export async function checkOwnLead(agent: Agent, init: AskInit) {
  const isChoiceOpen = (init.only ?? init.needs ?? init.vote) === undefined;
  const all = await (isChoiceOpen ? listModels(agent, { wantsDown: true }) : Promise.resolve([])).catch(
    (problem: unknown) => {
      init.onProblem?.(problem);
      return [];
    },
  );
  const models = matchModels(all, 'auto').filter(({ mayCall }) => mayCall);
  const hasOwnLead = models.some(({ isDown }) => isDown !== true);
  const machines = new Set(hasOwnLead ? [] : models.map(({ machine }) => machine));
  return { hasOwnLead, troubles: [...machines].map((one) => `the model server on ${one} does not answer.`) };
}

/** Whether the offers are bare passages at most. */
export function needsLead(offers: readonly JobOffer[], { each }: AskInit): boolean {
  if (offers.some(({ bid }) => bid !== undefined)) return false;
  return (
    each !== undefined ||
    offers.every(({ provides }) => provides.some(({ id }) => id.startsWith(passagesPart)))
  );
}

/** Resolves once the lead's offer has arrived like any other. Without one, the job goes on as it is. */
export async function recruitLead(agent: Agent, init: AskInit, id: string): Promise<void> {
  try {
    const { did } = await startOwnLead(agent, (await readRequesterIdentity(agent)) === undefined);
    const onTimeout = () => new Error('The lead with a shared model did not bid.');
    const problem = await waitFor<unknown>(
      { signal: init.signal, timeoutMs: offerMs, onTimeout },
      (resolve) => {
        const stop = agent.on('message', ({ type, from, thread }) => {
          if (type === 'capability_match' && from === did && thread === id) resolve(undefined);
        });
        sendRequest(agent, { ...init, only: [did as Did] }, { id, detached: undefined }).catch(resolve);
        return [stop];
      },
    );
    if (problem !== undefined) throw problem;
  } catch (problem) {
    if (init.signal?.aborted !== true) init.onProblem?.(problem);
  }
}
