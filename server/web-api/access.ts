/** Who may do what on this machine, and who has used its agents, for the web UI. */

import type { DocumentAccess } from '../../apps/documents/client/index.ts';
import { readAccess } from '../../apps/documents/host/access-log.ts';
import { listSharedFolders } from '../../apps/masking/registry.ts';
import { reasonOf } from '../../client/connection/index.ts';
import type { AccessFacts } from '../../node/access/index.ts';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import { AmpError } from '../../protocol/errors.ts';
import { isAgentNamed } from '../../protocol/identity/agent-name.ts';
import { listResources, readQueues } from '../access/list-resources.ts';
import { showAccess } from '../access/show-access.ts';
import type { AccessOverview } from './browser/access-rows.ts';
import type { PageViewer } from './person.ts';

const shownMs = 7 * 86_400_000;

/** The logs of this machine's folders, under the names of the other pages. @param people the agents of this web UI */
export function listFolderAccess({ observability: { peer } }: IntegrationHost, people: ReadonlySet<string>) {
  const inMesh = peer
    .attachments()
    .flatMap(({ node, name = '' }) => (node === peer.self && name.includes('/') ? name : []));

  // Commands and the owner's browser both join as "person".
  const nameRequester = ({ requester, requesterName }: DocumentAccess) =>
    requesterName === 'person' && people.has(requester) ? 'web UI' : requesterName;

  return listSharedFolders().map((folder) => {
    const log = readAccess(folder, { limit: 100 });
    return {
      ...log,
      name: inMesh.find((name) => isAgentNamed(name, folder)) ?? folder,
      entries: log.entries.map((entry) => ({ ...entry, requesterName: nameRequester(entry) })),
    };
  });
}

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
  if (issuer !== peer.self && peer.tokens.people.hasPersonal) {
    throw new AmpError(
      'AMP-1212',
      'Another node has issued this token. To change agent files, run "ampmesh open" on this node’s machine.',
    );
  }
}
