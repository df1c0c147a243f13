/** An autoscaler of 0.5.0 or 0.6.0 starts this program after an upgrade in place. It translates that release's IPC messages. */
import type { NodeAccess } from '../../../node/internal.ts';
import type { HostEvent, LateOffer } from '../host/host-protocol.ts';
import { openHost } from '../host/open-host.ts';
import type { ScalingFile } from './scaling-file.ts';

type Order =
  | { readonly do: 'start'; readonly file: ScalingFile; readonly nodes: NodeAccess[]; readonly share: number }
  | { readonly do: 'share'; readonly share: number }
  | ({ readonly do: 'offer' } & LateOffer)
  | { readonly do: 'drain' };

const reported = { done: 0, failed: 0 };
const loaded = Promise.withResolvers<void>();
const started = Promise.withResolvers<void>();
const send = (news: object) => new Promise<void>((resolve) => process.send?.(news, () => resolve()));

async function translate(event: HostEvent | 'pong'): Promise<void> {
  if (event === 'pong') return;
  if (event.kind === 'loaded') return loaded.resolve();
  if (event.kind === 'started') return send({ name: event.names[0] }).then(started.resolve);
  if (event.kind === 'warning' || event.kind === 'error') return send({ warning: event.text });
  if (event.kind !== 'calls') return;

  for (const outcome of ['done', 'failed'] as const)
    for (; reported[outcome] < event.counts[outcome]; reported[outcome] += 1) void send({ outcome });
  await send({ open: event.counts.open });
}

const opening = openHost('yaml', translate);
process.on('disconnect', async () => (await opening).onOrphaned());
process.on('message', async (order: Order) => {
  const { obey } = await opening;
  if (order.do === 'start') {
    const { file, nodes, share } = order;
    obey({ load: [file.path], texts: { [file.path]: file.text } });
    await loaded.promise;
    return obey({ start: true, nodes, share });
  }

  await started.promise;
  if (order.do === 'share') return obey({ share: order.share });
  if (order.do === 'offer') return obey({ offer: { to: order.to, parent: order.parent } });

  obey({ retire: true });
  obey({ stopMs: Infinity });
});
