/** `ampmesh deploy replica`. A service of 0.6.0 starts it after an upgrade in place. It translates that release's IPC messages. */
import { superviseReplica } from '../../apps/deploy/host/supervise-replica.ts';
import { setTitle } from '../../node/local/own-command.ts';
import { findNodes } from '../find-nodes.ts';
import { block, note, print } from '../screen.ts';

interface Order {
  readonly do: 'start' | 'end-trial' | 'drain';
  readonly entries: readonly string[];
  readonly isOnTrial: boolean;
}

const send = (news: object) => void (process.connected && process.send?.(news, () => undefined));

export function runReplica(): void {
  let replica: ReturnType<typeof superviseReplica> | undefined;
  const exit = (code: number) => void Promise.resolve(replica?.stop()).then(() => process.exit(code));

  function report(): void {
    const { state, crashCount, open, done, failed, problem, detail } = replica!.health;
    if (crashCount > 0) {
      // The service takes the reason from this line, and restarts the replica.
      note(`ampmesh: ${detail}`);
      return exit(1);
    }

    if (state === 'running') send({ is: 'running' });
    send({ is: 'counted', counts: { open, done, failed, problem } });
  }

  function start({ entries, isOnTrial }: Order): void {
    const nodes = findNodes({}, 'agent');
    replica = superviseReplica({
      folder: process.cwd(),
      entries,
      isOnTrial,
      readVariables: () => process.env,
      nodes,
      log: (line) => print(block(line)),
      onChange: report,
    });
  }

  setTitle('replica');
  process.on('SIGTERM', () => exit(0));
  process.on('message', (order: Order) => {
    if (order.do === 'start') start(order);
    if (order.do === 'end-trial') replica?.endTrial();
    if (order.do === 'drain') void replica?.drain().then(() => send({ is: 'drained' }));
  });
  process.channel?.ref();
  send({ is: 'listening' });
}
