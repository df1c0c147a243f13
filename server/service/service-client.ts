/** Talks to this machine's service over its control socket. `ampmesh status` loads this file, so it imports little. */
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import { notResponding } from '../../apps/host/backoff.ts';
import { describeFullDisk } from '../../node/local/disk-space.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { prepareSocket } from '../../node/local/private-socket.ts';
import type { SkillReport } from '../../protocol/work/work-report.ts';

/** What a part reports about itself. */
export interface PartHealth {
  readonly state: 'starting' | 'running' | 'failing' | 'stopped';
  /** Why the part fails, or why a running part does not follow its settings. */
  readonly problem?: string | undefined;
  /** For example "120 passages from 8 files". */
  readonly summary?: string | undefined;
  readonly progress?: { readonly task: string; readonly done: number; readonly total: number } | undefined;
  /** A limitation that still holds, but is no failure. */
  readonly notice?: string | undefined;
  /** The latest warning, which may no longer hold. */
  readonly warning?: { readonly text: string; readonly atMs: number } | undefined;
  /** The part's agents, under their names in the mesh. */
  readonly agents?: readonly { readonly name: string; readonly did: string }[] | undefined;
  /** The work of its agents since their latest start. */
  readonly skills?: readonly SkillReport[] | undefined;
  /** What a deployer runs on this machine. */
  readonly replicas?:
    | readonly {
        readonly name: string;
        readonly version: number;
        readonly state: string;
        readonly problem?: string | undefined;
        readonly skills?: readonly string[];
      }[]
    | undefined;
  /** The model servers that it runs. */
  readonly servers?:
    | readonly { readonly state: 'loading' | 'serving' | 'failing'; readonly gpus: readonly string[] }[]
    | undefined;
  readonly restartCount?: number | undefined;
  readonly lastCrash?: { readonly reason: string; readonly atMs: number } | undefined;
}

export interface PartStatus extends PartHealth {
  readonly name: string;
  /** A key of `partKinds`, `run` for a command, `node`, or `unknown`. */
  readonly kind: string;
  /** The folder, file, URL or command. */
  readonly target: string;
  /** Parts may share a process. */
  readonly pid?: number | undefined;
}

export interface ServiceStatus {
  readonly pid: number;
  readonly release: string;
  readonly startedAtMs: number;
  /** Why the service ignores the current content of its state file. */
  readonly fileProblem?: string | undefined;
  /** The Node.js and the `ampmesh` that the service runs from. */
  readonly program?: readonly string[] | undefined;
  /** The node's data folder. */
  readonly data?: string | undefined;
  readonly node: PartStatus & { readonly httpUrl?: string | undefined };
  readonly parts: readonly PartStatus[];
}

/** `reload` also retries failing parts at once. `stop` answers when everything has stopped. `restart` reloads, and replaces the named part's own process. */
export type ServiceRequest = 'status' | 'reload' | 'stop' | `restart ${string}`;

export { notResponding };
/** Whether waiting for a part's start is pointless. On a slow machine, a process does not respond while it loads. */
export const hasFailed = (part: PartHealth | undefined) =>
  part?.problem !== undefined && part.problem !== notResponding;

export const serviceFile = () => homeFolder('service.yaml');
export const environmentFile = () => homeFolder('service.env');
export const logFile = () => homeFolder('service', 'log');
export const controlSocket = () => prepareSocket(homeFolder(), 'service', 'control');
/** Whether `ampmesh up` has run on this machine. */
export const hasService = () => existsSync(serviceFile()) || existsSync(logFile());
/** False while the state file has only been written, as by cloud-init. A restored backup has agents, but no log. */
export const hasServiceRun = () => existsSync(logFile()) || existsSync(homeFolder('agents'));

const answerMs = { usual: 10_000, stop: 90_000 };

/** Returns `undefined` if the service does not run, or does not answer. */
export async function askService(request: ServiceRequest = 'status'): Promise<ServiceStatus | undefined> {
  if (!hasService()) return undefined;
  const socket = connect({
    path: controlSocket(),
    signal: AbortSignal.timeout(answerMs[request === 'stop' ? 'stop' : 'usual']),
  });
  socket.write(`${request}\n`);
  return json(socket).then(
    (status) => blameFullDisk(status as ServiceStatus),
    () => undefined,
  );
}

/** The reason for a crash on a full disk has its own advice, such as a restart, which the service makes needless. */
function blameFullDisk(status: ServiceStatus): ServiceStatus {
  if (describeFullDisk(homeFolder(), status.data ?? homeFolder('node')) === undefined) return status;
  const blame = <Part extends PartHealth>(part: Part): Part =>
    part.lastCrash === undefined || part.problem === undefined
      ? part
      : { ...part, problem: 'It waits for free disk space.' };
  return { ...status, node: blame(status.node), parts: status.parts.map(blame) };
}

/** Polls the service until `isDone` holds or the time is over, and returns its last status. */
export async function awaitService(
  isDone: (status: ServiceStatus | undefined) => boolean,
  timeoutMs: number,
): Promise<ServiceStatus | undefined> {
  for (const untilMs = performance.now() + timeoutMs; ; await new Promise((done) => setTimeout(done, 100))) {
    const status = await askService();
    if (isDone(status) || performance.now() > untilMs) return status;
  }
}

/** What is wrong with the service, in the form of a node's problems. */
export function listServiceFaults(status: ServiceStatus | undefined) {
  const fault = (what: string, todo: string) => ({ kind: 'service', level: 'fault', what, todo }) as const;
  const full = describeFullDisk(homeFolder(), status?.data ?? homeFolder('node'));
  const causes = full === undefined ? [] : [fault(full.what, full.todo)];
  if (status === undefined) {
    return [
      ...causes,
      fault(
        'The service of this machine is not running, so nothing that was added to it is available.',
        'Start it with "ampmesh up". "ampmesh logs" shows why it stopped.',
      ),
    ];
  }
  return [
    ...causes,
    ...(status.program ?? [])
      .filter((file) => !existsSync(file))
      .map((file) =>
        fault(
          `The service runs from ${file}, which no longer exists. Was Node.js upgraded?`,
          'Run "ampmesh up" to restart it with the current one.',
        ),
      ),
    ...(status.fileProblem === undefined
      ? []
      : [
          fault(status.fileProblem, 'Correct the file. Until then, the service uses its last valid content.'),
        ]),
    ...[status.node, ...status.parts].flatMap(({ name, problem }) =>
      problem === undefined
        ? []
        : [
            fault(
              `${name}: ${problem}`,
              `The service keeps trying. For details, run: ampmesh logs "${name}"`,
            ),
          ],
    ),
  ];
}
