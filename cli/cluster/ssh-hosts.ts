/** Runs `ampmesh cluster host` on SSH hosts. */
import { execFile } from 'node:child_process';
import { bulkhead, ExponentialBackoff, handleWhenResult, retry } from 'cockatiel';
import { commandArguments, commandFile } from '../../node/local/own-command.ts';
import { oneLine } from '../../protocol/fence.ts';
import {
  type ClusterPlan,
  describeLostHost,
  type HostHealth,
  type HostOrder,
  healthField,
  hostHealthSchema,
  quoteForShell,
} from './cluster-plan.ts';

const hostsAtOnce = 16;
const limitMs = { up: 600_000, status: 60_000, down: 180_000 };
/** A terminal would echo the order with its secrets, and never end its input. */
const sshOptions = '-T -o RemoteCommand=none -o BatchMode=yes -o ConnectTimeout=15 -o ServerAliveInterval=15';
/** What the host prints first, so that a failed login can be told from a failed command. */
const loginMark = 'ampmesh-login';
/**
 * How ssh reports a server that hangs up before the login. A jump host does so at random while more than ten logins are
 * under way (MaxStartups). It reports a host that it cannot reach as "open failed".
 */
const droppedLogin = /^(?!.*open failed).*(_exchange_identification|Connection (closed|reset) by)/s;
const retryDropped = retry(
  handleWhenResult((answer) => (answer as HostAnswer).isDropped),
  { maxAttempts: 7, backoff: new ExponentialBackoff({ initialDelay: 250, maxDelay: 4_000 }) },
);
/** `sh -l` reads only ~/.profile. The user's own shell reads ~/.bash_profile at a login, and ~/.bashrc if it is interactive. */
const extendPath = `for flags in -lc -ic -ilc; do command -v ampmesh >/dev/null && command -v node >/dev/null && break; found=$("\${SHELL:-sh}" $flags env </dev/null 2>/dev/null | sed -n "s/^PATH=//p" | tail -n 1); PATH=\${found:+$found:}$PATH; done`;

export interface HostAnswer {
  readonly health: HostHealth;
  /** False if ssh did not log in, so that nothing ran on the host. */
  readonly isReached: boolean;
  readonly isDropped: boolean;
}

export function askHosts(
  { hosts, ssh = 'ssh' }: Pick<ClusterPlan, 'hosts' | 'ssh'>,
  action: keyof typeof limitMs,
  order?: HostOrder,
): Promise<HostAnswer[]> {
  const words = ['cluster', 'host', action];
  const own = [process.execPath, ...commandArguments(...words)].map(quoteForShell);
  // With a shared home folder, a host has this very installation. Otherwise a login shell finds the host's own.
  const script = `echo ${loginMark}; if [ -x ${own[0]} ] && [ -f ${quoteForShell(commandFile)} ]; then exec ${own.join(' ')}; fi; ${extendPath}; exec ampmesh ${words.join(' ')}`;
  const remote = `sh -lc ${quoteForShell(script)}`;
  const ask = (host: string) =>
    new Promise<HostAnswer>((resolve) => {
      const args = ['-c', `exec ${ssh} ${sshOptions} -- "$@"`, 'sh', host, remote];
      const child = execFile('sh', args, { timeout: limitMs[action] }, (error, output, errors) => {
        const line = output.split('\n').findLast((one) => one.startsWith(`{"${healthField}"`));
        const health = line && hostHealthSchema.safeParse(Object(parseJson(line))[healthField]).data;
        const why = error?.killed
          ? 'It did not answer in time.'
          : errors.trim().split('\n').slice(-2).join(' ') || 'It sent no report.';
        const isReached = output.includes(loginMark);
        resolve({
          health: health ? { ...health, host } : describeLostHost(host, oneLine(why, 300)),
          isReached,
          isDropped: !isReached && droppedLogin.test(errors),
        });
      });
      // If ssh ends before it reads, its own error is reported.
      child.stdin!.on('error', () => undefined).end(order && JSON.stringify(order));
    });
  const limit = bulkhead(hostsAtOnce, hosts.length);
  return Promise.all(hosts.map((host) => limit.execute(() => retryDropped.execute(() => ask(host)))));
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The connection broke off in the middle of it.
    return undefined;
  }
}
