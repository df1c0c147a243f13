/** Runs the kinds that can be deployed on the common host, as the replicas of one deployment. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { superviseReplica } from '../../../../apps/deploy/host/supervise-replica.ts';
import { createAgentKey } from '../../../../client.ts';
import { digestIssuer, signGrant, signInstance } from '../../../../protocol/identity/instance-proof.ts';
import { fromRoot, type useIntegrationMesh } from '../../../harness/integration-mesh.ts';
import { createVenv } from '../../../python/venv.ts';
import { skills, voterSkill } from './skills.ts';

/** The folder of the mesh must have `yaml.yaml`. */
export async function startReplicas(
  world: ReturnType<typeof useIntegrationMesh>,
  meshId: string,
  count: number,
): Promise<void> {
  const { folder, nodes } = world.mesh;
  const run = [process.execPath, fromRoot('test/server/integrations/kinds/command.ts')];
  const files = {
    'command.yaml': JSON.stringify({ can: `${skills.Command}. ${voterSkill}.`, run, vote: true, mesh: true }),
    'shout.yaml': JSON.stringify({ can: 'Shouts', queue: 'command-queue', run: ['tr', 'a-z', 'A-Z'] }),
    'typescript.ts': `export { agent } from ${JSON.stringify(fromRoot('test/server/integrations/kinds/hosted.ts'))};`,
    'worker.py': readFileSync(fromRoot('test/server/integrations/kinds/worker.py'), 'utf8')
      .replace('sys.argv[1:]', JSON.stringify([skills.Python, voterSkill]))
      .replace('agent.run()', ''),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  await (await createVenv(folder)).install('websockets', 'cryptography');

  const [owner, pass] = await Promise.all([createAgentKey(), createAgentKey()]);
  const issuers = [digestIssuer(pass.did)];
  const grant = await signGrant(owner, {
    mesh: meshId,
    environment: '',
    deployment: 'kinds',
    serial: 1,
    issuers,
  });

  const replicas = Array.from({ length: count }, (_, at) => {
    const node = nodes[at % nodes.length]!;
    const own = { AMPMESH_HOME: join(folder, `replica-${at}`), VIRTUAL_ENV: join(folder, 'venv') };
    return superviseReplica({
      folder,
      entries: ['yaml.yaml', ...Object.keys(files)],
      nodes: [{ name: 'node', agentUrl: node.agentUrl, httpUrl: node.httpUrl, token: node.agentToken }],
      isOnTrial: false,
      issueProof: (name, did) => signInstance(pass, grant, name, did),
      readVariables: () => ({ ...process.env, ...world.envFor(node), ...own }),
      log: () => undefined,
    });
  });

  for (const replica of replicas) world.atEnd(replica.stop);
  for (const replica of replicas) {
    await vi.waitUntil(() => replica.health.state !== 'starting', 240_000);
    expect(replica.health.state, replica.health.detail).toBe('running');
  }
}
