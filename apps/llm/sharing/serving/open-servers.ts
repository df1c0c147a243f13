/** The servers of `ampmesh add --serve`: one for each group of GPUs, each with an agent that shares it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type NodeAccess, readDrainMs, readView, relocateNode } from '../../../../node/internal.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import type { AgentKind } from '../../../host/agent-kind.ts';
import { isResourceVariable } from '../../../host/resource-variable.ts';
import type { Secrets } from '../../agent-file/read-agent-file.ts';
import type { ServeSettings } from '../share-settings.ts';
import { assignGpus, findGpus } from './assign-gpus.ts';
import { ServedModel, type ServerHealth } from './served-model.ts';

export interface ServersInit {
  readonly name: string;
  readonly node: NodeAccess;
  readonly cwd: string;
  readonly secrets: Secrets;
  log(line: string): void;
  onHealth(health: ServersHealth): void;
}

export interface ServersHealth {
  readonly servers: readonly ServerHealth[];
  readonly summary: string;
  readonly problem: string | undefined;
  readonly notice: string | undefined;
}

/** What a program needs to start from a virtual environment, conda or a container, to compile kernels, and to download. */
const programVariable =
  /^(PATH|HOME|USER|LOGNAME|LANG|LC_\w+|TZ|TMPDIR|TE?MP|USERPROFILE|SYSTEMROOT|COMSPEC|PATHEXT|PYTHONPATH|VIRTUAL_ENV|CONDA_PREFIX|CC|CXX|CPATH|LIBRARY_PATH|(APPTAINER|SINGULARITY)_(BIND|CACHEDIR|TMPDIR)|SSL_CERT_\w+|REQUESTS_CA_BUNDLE|\w+_PROXY)$/i;
/** The node sends no event when a server's last call ends. */
const pollMs = 250;

/** Whether a server gets this variable without being told. */
export const isServerVariable = (name: string) => programVariable.test(name) || isResourceVariable(name);

/** Run `count` agents of `kind`. @throws AmpError AMP-2104 if the machine has too few GPUs */
export async function openServers(
  { serve: command, gpus: wanted, cwd: _, env: own = {}, ...settings }: ServeSettings,
  { name, node, cwd, secrets, log, onHealth }: ServersInit,
): Promise<{ kind: AgentKind; count: number }> {
  const named = process.env.AMPMESH_SECRETS?.split(',') ?? [];
  const env = Object.fromEntries([
    ...Object.entries(process.env).filter(
      ([variable]) => isServerVariable(variable) || named.includes(variable),
    ),
    ...Object.entries(own).map(([variable, value]) => [variable, secrets.read(value) ?? value]),
  ]);
  const visible = await findGpus(env);
  const groups = assignGpus(visible, wanted);
  const unused = wanted === 0 ? [] : visible.ids.slice(groups.length * groups[0]!.ids.length);
  const notice = unused.length === 0 ? undefined : `No server uses GPU ${unused.join()}.`;

  const takenPorts = new Set<number>();
  const servers = groups.map(
    (gpus) =>
      new ServedModel({
        name,
        command,
        cwd,
        env,
        gpus,
        settings,
        secrets,
        takenPorts,
        log: (line) => log(groups.length === 1 ? line : `[GPU ${gpus.ids.join()}] ${line}`),
        onChange: report,
      }),
  );

  function report(): void {
    const all = servers.map(({ health }) => health);
    const failing = all.find(({ problem }) => problem !== undefined);
    const where = all.length === 1 ? '' : `GPU ${failing?.gpus.join()}: `;
    onHealth({ servers: all, summary: summarize(all), problem: failing && where + failing.problem, notice });
  }

  report();
  const unstarted = [...servers];
  const kind: AgentKind = {
    name,
    capabilities: [],
    fatalErrors: ['no-right'],
    serve(seat) {
      const server = unstarted.shift()!;
      server.start(seat);
      return () => server.stopSharing();
    },
    async close() {
      await awaitCalls(node, takenPorts);
      await Promise.all(servers.map((server) => server.stop()));
    },
  };
  return { kind, count: servers.length };
}

function summarize(servers: readonly ServerHealth[]): string {
  const states = [...Map.groupBy(servers, ({ state }) => state)].map(
    ([state, all]) => `${all.length} ${state}`,
  );
  const gpuCount = servers.flatMap(({ gpus }) => gpus).length;
  const place = gpuCount === 0 ? 'without a GPU' : `on ${countOf(gpuCount, 'GPU')}`;
  const models = servers.find(({ summary }) => summary !== undefined)?.summary;
  return [`${countOf(servers.length, 'server')} ${place}: ${states.join(', ')}`, models ?? []]
    .flat()
    .join('; ');
}

/** Lets the servers finish the calls that they have begun, including calls from other machines. */
async function awaitCalls(node: NodeAccess, ports: ReadonlySet<number>): Promise<void> {
  type Resources = { endpoints: readonly { endpoint: string; running: number }[] };
  const signal = AbortSignal.timeout(readDrainMs());
  const isOwn = (endpoint: string) => [...ports].some((port) => endpoint.includes(`127.0.0.1:${port}`));

  for (; ; await sleep(pollMs)) {
    const [read] = await Promise.allSettled([
      readView<Resources>(relocateNode(node), '/resources', { signal }),
    ]);
    const endpoints = read.status === 'fulfilled' ? read.value.endpoints : [];
    if (!endpoints.some(({ endpoint, running }) => running > 0 && isOwn(endpoint))) return;
  }
}
