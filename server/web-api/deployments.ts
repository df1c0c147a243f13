/** The deployments of the mesh, for the web UI. */
import { openSurvey, type Survey, type Surveyor } from '../../apps/deploy/survey.ts';
import type { Agent } from '../../client/connection/index.ts';
import type { Observability } from '../../node/observability/index.ts';
import { deployHostPrefix } from '../../protocol/own-marks.ts';
import type { PageViewer } from './person.ts';

/** After one roll call, the hosts' heartbeats keep a survey current. */
const surveys = new WeakMap<Agent, Promise<Surveyor>>();

export async function showDeployments({ peer }: Observability, { person }: PageViewer): Promise<Survey> {
  const hasHosts = peer.attachments().some(({ name }) => name?.startsWith(deployHostPrefix));
  if (!hasHosts) return { deployments: [], hosts: [], problems: [] };
  const agent = await person!.agent();
  if (!surveys.has(agent)) {
    const survey = openSurvey(agent);
    // Without the roll call, the list fills with the next heartbeats.
    surveys.set(
      agent,
      survey.callRoll().then(
        () => survey,
        () => survey,
      ),
    );
  }
  const { plans: _, ...found } = await (await surveys.get(agent)!).describe();
  return found;
}
