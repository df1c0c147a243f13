/** Who may do what on this machine, and who has used its agents, for the web UI. */

import { reasonOf } from '../../client/connection/index.ts';
import type { AccessFacts } from '../../node/access/index.ts';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import { AmpError } from '../../protocol/errors.ts';
import { listResources, readQueues } from '../access/list-resources.ts';
import { showAccess } from '../access/show-access.ts';
import type { AccessOverview } from './browser/access-rows.ts';
import type { PageViewer } from './person.ts';

const shownMs = 7 * 86_400_000;

export async function showAccessOverview(
  { accessControl }: IntegrationHost,
  { person }: PageViewer,
): Promise<AccessOverview> {
  const facts: AccessFacts = accessControl.readFacts();
  const [queues] = await Promise.allSettled([facts.hasQueues ? person!.agent().then(readQueues) : []]);
  const resources = await listResources(facts, queues.status === 'fulfilled' ? queues.value : []);

  return {
    people: facts.subjects.map((subject) => showAccess(subject, resources, facts)),
    requests: await accessControl.readLog(Date.now() - shownMs),
    problem:
      queues.status === 'rejected' ? `The queues are not shown. ${reasonOf(queues.reason)}` : undefined,
  };
}

/**
 * An agent file runs code. In a mesh with personal machines, a token that another node has issued must not do that here.
 * @throws AmpError AMP-1212
 */
export function refuseForeignToken(
  { observability: { peer } }: IntegrationHost,
  { access }: PageViewer,
): void {
  const issuer = peer.tokens.list().find(({ hash }) => hash === access.hash)?.signer ?? peer.self;
  if (issuer !== peer.self && peer.tokens.people.hasPersonal)
    throw new AmpError(
      'AMP-1212',
      'Another node has issued this token. To change agent files, run "ampmesh open" on this node’s machine.',
    );
}
