/** Each deployment, with the machine, version and health of its replicas. */
import type { ShownReplica, Survey } from '../../apps/deploy/survey.ts';
import { usePolled } from './parts/node-calls.ts';
import { badge, card, failure, para, rowsTable, small } from './parts/tags.ts';

const tones = { ready: 'good', updating: 'busy', degraded: 'fault' } as const;

function healthBadge({ state, isOnTrial }: ShownReplica) {
  if (state === 'running') return isOnTrial ? badge('busy', 'on trial') : badge('good', state);
  return badge(state === 'failing' ? 'fault' : 'busy', state);
}

export function Deployments() {
  const { value } = usePolled<Survey>('page/deployments', 3_000);
  return [
    value?.problems.map(failure),
    value?.deployments.map(({ name, state, version, bundle, wanted, replicas, rejected }) => {
      const runningCount = replicas.filter((one) => one.state === 'running').length;
      const rows = replicas.map((one) => [
        one.machine,
        String(one.version),
        [healthBadge(one), one.state === 'failing' && small(one.problem)],
        `${one.failed} of ${one.done + one.failed}`,
      ]);
      return card(
        `Deployment ${name}`,
        para(
          'row',
          badge(tones[state], state),
          small(`version ${version} (${bundle.slice(0, 8)}), ${runningCount} of ${wanted} replicas`),
        ),
        rows.length > 0 && rowsTable(['Machine', 'Version', 'Health', 'Failed calls'], rows),
        rejected.map((one) => para('quiet', `Version ${one.version} was rejected. ${one.reason}`)),
      );
    }),
  ];
}
