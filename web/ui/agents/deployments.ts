/** Each deployment, with the machine, version and health of its replicas. */
import type { ShownReplica, Survey } from '../../../apps/deploy/survey.ts';
import { useNode } from '../parts/node-data.ts';
import { badge, card, failure, para, rowsTable, small } from '../parts/tags.ts';

const tones = { ready: 'good', updating: 'busy', degraded: 'fault' } as const;

function healthBadge({ state, isOnTrial }: ShownReplica) {
  if (state === 'running') return isOnTrial ? badge('busy', 'on trial') : badge('good', state);
  return badge(state === 'failing' ? 'fault' : 'busy', state);
}

/** Shows the deployments. With `name`, only that agent's deployment is shown. */
export function Deployments({ name: only }: { readonly name: string | undefined }) {
  const { value } = useNode<Survey>('page/deployments');
  return [
    value?.problems.map(failure),
    value?.deployments
      .filter(({ name }) => (only ?? name) === name)
      .map(({ name, state, version, bundle, wanted, replicas, rejected }) => {
        const runningCount = replicas.filter((replica) => replica.state === 'running').length;
        const rows = replicas.map((replica) => [
          replica.machine,
          String(replica.version),
          [healthBadge(replica), replica.state === 'failing' && small(replica.problem)],
          `${replica.failed} of ${replica.done + replica.failed}`,
        ]);
        return card(
          `Deployment ${name}`,
          para(
            'row',
            badge(tones[state], state),
            small(`version ${version} (${bundle.slice(0, 8)}), ${runningCount} of ${wanted} replicas`),
          ),
          rows.length > 0 && rowsTable(['Machine', 'Version', 'Health', 'Failed calls'], rows),
          rejected.map((rejection) =>
            para('quiet', `Version ${rejection.version} was rejected. ${rejection.reason}`),
          ),
        );
      }),
  ];
}
