/** A deployer that this machine allows, as a part of the service. Removing the part revokes the deployer. */
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { readHostVariables } from '../../../apps/deploy/bundle/install.ts';
import type { ReplicaLaunch, ReplicaProcess } from '../../../apps/deploy/host/replica.ts';
import {
  type ReplicaCommand,
  type ReplicaCounts,
  type ReplicaNews,
  replicaLimitsMs,
} from '../../../apps/deploy/host/replica-messages.ts';
import { runHost } from '../../../apps/deploy/host/run-host.ts';
import { readPassLink } from '../../../apps/deploy/plan/pass.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import { type NodeAccess, relocateNode } from '../../../node/local/local-nodes.ts';
import { commandArguments } from '../../../node/local/own-command.ts';
import { countOf } from '../../../protocol/count-of.ts';
import { didPattern } from '../../../protocol/did.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { PartKind } from '../part-kind.ts';
import { SupervisedProcess } from '../supervised-process.ts';

/** `pass` is the DID of the pass. The secret itself is in a file. */
const schema = z.strictObject({ deployer: z.string().regex(didPattern), pass: z.string().optional() });

export const folderOfDeployer = (part: string) => homeFolder('deployers', part);
export const passFileOf = (part: string) => join(folderOfDeployer(part), 'pass');

export const deployerPart: PartKind<z.infer<typeof schema>> = {
  schema,
  async run({ deployer }, { name, node, signal, log, report }) {
    const link = readPassLink(readFileSync(passFileOf(name), 'utf8'));
    if (link.deployer !== deployer)
      throw new AmpError('AMP-1502', `${passFileOf(name)} is from another deployer.`);
    await runHost({
      ...{ link, node, signal, log, folder: folderOfDeployer(name) },
      launch: (replica) => superviseReplica(replica, node),
      onChange({ deployments }, notice) {
        const replicas = deployments.flatMap((one) =>
          one.replicas.map(({ version, state, problem }) => ({ name: one.name, version, state, problem })),
        );
        report({
          state: 'running',
          summary: `${countOf(replicas.length, 'replica')} here`,
          notice,
          replicas,
        });
      },
    });
  },
  cleanUp: (name) => rmSync(folderOfDeployer(name), { recursive: true, force: true }),
};

function superviseReplica(replica: ReplicaLaunch, node: NodeAccess): ReplicaProcess {
  const { folder, entries, home, secrets, log } = replica;
  let { isOnTrial } = replica;
  let stage: 'starting' | 'listening' | 'running' = 'starting';
  let counts: ReplicaCounts = { open: 0, done: 0, failed: 0 };
  const drained = Promise.withResolvers<void>();
  let isDraining = false;
  const send = (command: ReplicaCommand) => supervised.send(command);
  const supervised: SupervisedProcess = new SupervisedProcess(
    {
      launch() {
        shareWithReplica(home);
        const own = {
          AMPMESH_HOME: home,
          AMPMESH_NODE: relocateNode(node).name,
          AMPMESH_SECRETS: Object.keys(secrets).join(),
        };
        return {
          args: commandArguments('deploy', 'replica'),
          cwd: folder,
          env: { ...readHostVariables(), ...secrets, ...own },
        };
      },
      onLine: log,
      onMessage(message) {
        const news = message as ReplicaNews;
        if (news.is === 'counted') counts = news.counts;
        else if (news.is === 'drained') drained.resolve();
        else stage = news.is;
        if (news.is === 'listening') send({ do: 'start', entries, isOnTrial });
      },
      onCrash(reason) {
        [stage, counts] = ['starting', { open: 0, done: 0, failed: 0 }];
        log(reason);
        if (isDraining) drained.resolve();
      },
    },
    Promise.resolve(),
  );
  return {
    get health() {
      const { crashesInRow, history } = supervised.backoff;
      const isFailing = stage === 'running' ? supervised.health.state === 'failing' : crashesInRow > 1;
      const state = isFailing ? 'failing' : stage === 'running' ? 'running' : 'starting';
      const problem = supervised.health.problem ?? counts.problem ?? history.lastCrash?.reason;
      return { ...counts, state, problem, crashCount: history.restartCount ?? 0 } as const;
    },
    endTrial() {
      isOnTrial = false;
      send({ do: 'end-trial' });
    },
    async drain() {
      if (stage !== 'running') return;
      isDraining = true;
      send({ do: 'drain' });
      const timer = setTimeout(drained.resolve, replicaLimitsMs.drain + 10_000).unref();
      await drained.promise.finally(() => clearTimeout(timer));
    },
    stop: () => supervised.stop().finally(drained.resolve),
  };
}

/** A replica has its own keys, but finds the node and the embedding model where the service has them. */
function shareWithReplica(home: string): void {
  mkdirSync(home, { recursive: true, mode: 0o700 });
  for (const name of ['running', 'model']) {
    mkdirSync(homeFolder(name), { recursive: true, mode: 0o700 });
    if (!existsSync(join(home, name))) symlinkSync(homeFolder(name), join(home, name), 'junction');
  }
}
