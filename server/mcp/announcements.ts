/** What an assistant announces: skills, which last, and its place and current work, which expire. */
import type { Agent, AgentStore, CapabilityAnnouncement } from '../../client/connection/index.ts';
import type { AmpError } from '../../protocol/errors.ts';
import { assistantTag } from '../../protocol/own-marks.ts';
import { openIntegrationRows } from '../callers/caller-records.ts';

/** Work outlasts a lunch break, but not a night. */
export const workKeptMs = 2 * 3_600_000;
const workPrefix = 'Current work';
const tags = [assistantTag];

/** Finds the current work among the texts of an agent's capabilities. */
export const readWork = (texts: readonly string[]) => texts.find((text) => text.startsWith(workPrefix));

/** `meanwhile` runs an action once the agent is connected. */
export function openAnnouncements(store: AgentStore, meanwhile: (act: (agent: Agent) => unknown) => void) {
  const rows = openIntegrationRows<{ id: string; can: readonly string[] }>(store, 'mcp-can', () => false);
  const toSkills = (can: readonly string[] = []) =>
    can.map((text, at) => ({ capability: `can-${at}`, text, tags }));
  const listSkills = () => toSkills(rows.get('can')?.can);
  let place: string | undefined;
  let work: string | undefined;
  let expiry: NodeJS.Timeout | undefined;

  function listWork(): CapabilityAnnouncement[] {
    if ((place ?? work) === undefined) return [];
    const placeSuffix = place ? ` in ${place}` : '';
    const workSuffix = work ? `: ${work}` : '';
    const text = `${workPrefix}${placeSuffix}${workSuffix}`;
    return [{ capability: 'work', text, tags }];
  }

  function publishWork(agent: Agent): void {
    const [current] = listWork();
    if (current === undefined) agent.withdraw('work');
    else agent.announce(current);
  }

  function change(nextPlace: string | undefined, nextWork: string | undefined): void {
    if (nextPlace === place && nextWork === work) return;
    place = nextPlace;
    work = nextWork;
    meanwhile(publishWork);
  }

  function renew(): void {
    clearTimeout(expiry);
    expiry = setTimeout(() => change(undefined, undefined), workKeptMs).unref();
  }

  return {
    list: () => [...listSkills(), ...listWork()],
    hasSkills: () => listSkills().length > 0,
    hasWork: () => work !== undefined,
    clearWork: () => change(place, undefined),
    renew,
    close: () => clearTimeout(expiry),

    setPlace(next: string | undefined): void {
      change(next, work);
      renew();
    },

    /** Replaces what is given. @throws AmpError what the node has against it */
    async announce(
      agent: Agent,
      given: { can?: readonly string[] | undefined; work?: string | undefined },
    ): Promise<void> {
      const { can } = given;
      const refusals: AmpError[] = [];
      const stop = agent.on('error', (error) => refusals.push(error));

      if (can !== undefined) {
        for (const { capability } of listSkills().slice(can.length)) agent.withdraw(capability);
        for (const skill of toSkills(can)) agent.announce(skill);
      }
      if (given.work !== undefined) {
        work = given.work || undefined;
        publishWork(agent);
        renew();
      }

      // The node replies in order, so any refusal arrives before the reply to this query.
      await agent.listAgents([agent.did]).finally(stop);
      if (refusals.length > 0) {
        if (given.work !== undefined) work = undefined;
        throw refusals[0];
      }
      if (can !== undefined) rows.put({ id: 'can', can });
    },
  };
}
