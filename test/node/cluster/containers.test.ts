/** A node with the settings of the Compose and Kubernetes files answers to the names that other containers use. */
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { parseArgs } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { toVariable } from '../../../server/settings.ts';
import { nodesInProcess } from '../../harness/nodes.ts';

const read = (name: string) => readFileSync(new URL(`../../../deploy/${name}`, import.meta.url), 'utf8');

async function listStatuses(setting: unknown, names: readonly string[]): Promise<unknown[]> {
  const mesh = nodesInProcess();
  onTestFinished(() => mesh.stop());
  const { agentUrl, token } = await mesh.start({ hosts: String(setting).split(',') });
  const { port } = new URL(agentUrl);
  const ask = (name: string) =>
    new Promise((resolve, reject) =>
      request(
        {
          host: '127.0.0.1',
          port,
          path: '/status',
          headers: { host: `${name}:7700`, authorization: `Bearer ${token}` },
        },
        (answer) => resolve(answer.resume().statusCode),
      )
        .on('error', reject)
        .end(),
    );
  return Promise.all([...names, 'other.example'].map(ask));
}

test('each node of the Compose file answers to its service’s name', async () => {
  const { services } = parse(read('compose.yaml'));
  for (const [name, { command }] of Object.entries<{ command: string[] }>(services)) {
    const { values } = parseArgs({ args: command, strict: false, options: { hosts: { type: 'string' } } });
    expect(await listStatuses(values.hosts, [name])).toEqual([200, 421]);
  }
});

test('a pod answers to its address and to its names in the cluster’s DNS', async () => {
  const [service, set] = parseAllDocuments(read('kubernetes.yaml')).map((document) => document.toJS());
  const fields = new Map([
    ['metadata.name', 'ampmesh-1'],
    ['metadata.namespace', 'lab'],
    ['status.podIP', '10.1.2.3'],
  ]);
  // Kubernetes replaces $(NAME) with a variable that comes earlier in the list.
  const env = new Map<string, string | undefined>();
  for (const { name, value, valueFrom } of set.spec.template.spec.containers[0].env) {
    env.set(
      name,
      value?.replaceAll(/\$\((\w+)\)/g, (all: string, variable: string) => env.get(variable) ?? all) ??
        fields.get(valueFrom.fieldRef.fieldPath),
    );
  }
  const names = [
    '10.1.2.3',
    'ampmesh',
    'ampmesh.lab',
    'ampmesh-1.ampmesh',
    'ampmesh-1.ampmesh.lab.svc.cluster.local',
  ];
  expect(await listStatuses(env.get(toVariable('hosts')), names)).toEqual([...names.map(() => 200), 421]);
  expect(service.spec.ports).toContainEqual(expect.objectContaining({ port: 7700 }));
});
