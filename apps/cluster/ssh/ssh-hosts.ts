/** Runs `ampmesh cluster host` on SSH hosts. */
import { execFile } from 'node:child_process';
import { pipeline, Readable } from 'node:stream';
import { bulkhead, ExponentialBackoff, handleWhenResult, retry } from 'cockatiel';
import { commandArguments, commandFile } from '../../../node/internal.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import {
  type ClusterPlan,
  describeLostHost,
  type HostHealth,
  type HostOrder,
  healthField,
  hostHealthSchema,
  quoteForShell,
} from '../cluster-plan.ts';
import { currentWord, releasesWord, toCommand } from '../install/installed-releases.ts';

const hostsAtOnce = 16;
const limitMs = { up: 600_000, status: 60_000, down: 180_000 };
/** A terminal would echo the order with its secrets, and never end its input. */
const sshOptions = '-T -o RemoteCommand=none -o BatchMode=yes -o ConnectTimeout=15 -o ServerAliveInterval=15';
/** The text that the host prints first, so that a failed login can be told from a failed command. */
const loginMark = 'ampmesh-login';
const notInstalled = 'ampmesh was not found there. "ampmesh cluster up --install" copies it.';
/**
 * How ssh reports a server that hangs up before the login. A jump host does so at random while more than ten logins are
 * under way (MaxStartups). It reports a host that it cannot reach as "open failed".
 */
const droppedLogin = /^(?!.*open failed).*(_exchange_identification|Connection (closed|reset) by)/s;
const retryDropped = retry(
  handleWhenResult((answer) => (answer as SshResult).isDropped),
  { maxAttempts: 7, backoff: new ExponentialBackoff({ initialDelay: 250, maxDelay: 4_000 }) },
);
/** `sh -l` reads only ~/.profile. The user's own shell reads ~/.bash_profile at a login, and ~/.bashrc if it is interactive. */
const extendPath = `for flags in -lc -ic -ilc; do command -v ampmesh >/dev/null && command -v node >/dev/null && break; found=$("\${SHELL:-sh}" $flags env </dev/null 2>/dev/null | sed -n "s/^PATH=//p" | tail -n 1); PATH=\${found:+$found:}$PATH; done`;

export interface HostAnswer {
  readonly health: HostHealth;
  /** False if ssh did not log in, so that nothing ran on the host. */
  readonly isReached: boolean;
}

interface SshCommand {
  readonly ssh: string | undefined;
  readonly host: string;
  /** One line, because the user's shell may be csh. */
  readonly script: string;
  readonly limitMs: number;
  readonly openInput?: () => Readable;
}

interface SshResult {
  readonly output: string;
  /** The reason to give if the output lacks what was expected. */
  readonly problem: string;
  readonly isReached: boolean;
  readonly isDropped: boolean;
}

export function askHosts(
  { hosts, ssh, install }: Pick<ClusterPlan, 'hosts' | 'ssh' | 'install'>,
  action: keyof typeof limitMs,
  orderOf?: (host: string) => HostOrder,
): Promise<HostAnswer[]> {
  const words = `cluster host ${action}`;
  const own = [process.execPath, ...commandArguments()].map(quoteForShell);
  // With a shared home folder, a host has this very installation. Otherwise a login shell finds the host's own.
  const usual = `if [ -x ${own[0]} ] && [ -f ${quoteForShell(commandFile)} ]; then exec ${own.join(' ')} ${words}; fi; ${extendPath}; command -v ampmesh >/dev/null || { echo '${notInstalled}' >&2; exit 127; }; exec ampmesh ${words}`;

  return mapHosts(hosts, async (host) => {
    const order = orderOf?.(host);
    // After a failed first start, a host has a release, but no current one.
    const releases = order?.release
      ? `${releasesWord}/${order.release}`
      : `${currentWord} ${releasesWord}/[0-9]*`;
    const installed = `for release in ${releases}; do [ -d "$release" ] && exec ${toCommand('"$release"')} ${words}; done`;
    const { output, problem, isReached } = await runOverSsh({
      ssh,
      host,
      script: install ? `${installed}; ${usual}` : usual,
      limitMs: limitMs[action],
      ...(order && { openInput: () => Readable.from(JSON.stringify(order)) }),
    });

    const line = output.split('\n').findLast((text) => text.startsWith(`{"${healthField}"`));
    const health = line && hostHealthSchema.safeParse(fieldsOf(parseJson(line))[healthField]).data;
    return { health: health ? { ...health, host } : describeLostHost(host, problem), isReached };
  });
}

export function mapHosts<Result>(
  hosts: readonly string[],
  act: (host: string) => Promise<Result>,
): Promise<Result[]> {
  const limit = bulkhead(hostsAtOnce, hosts.length);
  return Promise.all(hosts.map((host) => limit.execute(() => act(host))));
}

export function runOverSsh({
  ssh = 'ssh',
  host,
  script,
  limitMs: timeout,
  openInput,
}: SshCommand): Promise<SshResult> {
  const remote = `sh -lc ${quoteForShell(`echo ${loginMark}; ${script}`)}`;
  const args = ['-c', `exec ${ssh} ${sshOptions} -- "$@"`, 'sh', host, remote];

  const attempt = () =>
    new Promise<SshResult>((resolve) => {
      const child = execFile('sh', args, { timeout }, (error, output, errors) => {
        const why = error?.killed
          ? 'It did not answer in time.'
          : errors.trim().split('\n').slice(-2).join(' ') || 'It sent no report.';
        const isReached = output.includes(loginMark);
        resolve({
          output,
          problem: oneLine(why, 300),
          isReached,
          isDropped: !isReached && droppedLogin.test(errors),
        });
      });
      // If ssh ends before it reads, its own error is reported.
      pipeline(openInput?.() ?? Readable.from([]), child.stdin!, () => undefined);
    });
  return retryDropped.execute(attempt);
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The connection broke off in the middle of it.
    return undefined;
  }
}
