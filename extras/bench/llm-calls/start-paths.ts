/** Starts the processes through which the calls of `bench llm-calls` reach the mock server. */
import { spawn, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { findPython } from '../../../node/local/find-python.ts';
import { findFreePorts } from '../../../node/local/free-ports.ts';
import { commandFlags, type NodeProcess, spawnNode, startTimeoutMs } from '../../../node/local/spawn-node.ts';
import { readPackageInfo } from '../../../node/package-info.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type Endings, startParty } from '../parties.ts';
import { type CallKind, type CallOrder, makeCalls, postPrompt } from './make-calls.ts';
import { model, plainModel } from './mock-server.ts';

export interface CallPath {
  /** The processes whose CPU time counts. */
  readonly pids: readonly number[];
  readonly kinds: readonly CallKind[];
  /** Its code gets faster for thousands of calls. */
  readonly hasJit: boolean;
  run(order: CallOrder): Promise<void>;
}

export interface PathInit {
  readonly endings: Endings;
  readonly folder: string;
  /** The origin of the mock server. */
  readonly server: string;
  /** The origin of the one without gauges. */
  readonly plainServer: string;
}

const party = fileURLToPath(new URL(`llm-party${extname(import.meta.url)}`, import.meta.url));

/**
 * The agents have one node, and the server has another.
 * @param release the folder of another release
 */
export async function startMeshPaths(
  { endings, folder, server, plainServer }: PathInit,
  release?: string,
): Promise<Record<string, CallPath>> {
  const { root } = readPackageInfo();
  const command = join(release ?? root, 'cli/ampmesh.js');
  const own = join(folder, release === undefined ? 'own' : 'other');
  const env = { ...process.env, AMPMESH_HOME: join(own, 'home') };

  async function startNode(name: string, more: object): Promise<NodeProcess> {
    const node = await spawnNode({ name, data: join(own, name), mesh: 'llm-calls', command, ...more });
    endings.push(node.kill);
    return node;
  }
  const near = await startNode('near', {});
  const far = await startNode('far', { bootstrap: near.addresses, flags: ['--never-keeper'] });
  const pids = [near.pid, far.pid];

  function share(origin: string, name: string): Promise<CallPath> {
    const words = ['models', 'share', `${origin}/v1`, '--name', name, '--concurrency', '1000'];
    return startEndpoint(endings, {
      words: [process.execPath, ...commandFlags(), command, ...words],
      env: { ...env, AMPMESH_NODE: far.agentUrl, AMPMESH_TOKEN: far.token },
      origin: near.httpUrl,
      apiKey: near.agentToken,
      model: name,
      pids,
    });
  }
  const paths: Record<string, CallPath> = { nodes: await share(server, model) };
  const kinds: CallKind[] = ['llm', 'whole', 'streamed'];
  if (release === undefined) {
    await share(plainServer, plainModel);
    kinds.push('collected');
  }

  const { program: python } = findPython(process.cwd(), process.env);
  const partyEnv = { ...env, PYTHONPATH: join(release ?? root, 'python') };
  const hasPython = spawnSync(python, ['-B', '-c', 'import ampmesh, openai'], { env: partyEnv }).status === 0;
  const agents = {
    typescript: [process.execPath, party],
    ...(hasPython && { python: [python, '-B', join(root, 'extras/bench/llm-calls/llm_party.py')] }),
  };

  const init = JSON.stringify({ node: { url: near.agentUrl, token: near.agentToken }, release });
  for (const [skill, [program, ...words]] of Object.entries(agents)) {
    const { pid } = await startParty(endings, { program: program!, env: partyEnv }, ...words, init);
    paths[skill] = {
      pids: [pid, ...pids],
      kinds,
      hasJit: skill === 'typescript',
      run: (order) => runBatch(near, skill, order),
    };
  }
  return paths;
}

/** @param environment a virtual environment of Python that has both gateways */
export async function startGatewayPaths(
  { endings, folder, server }: PathInit,
  environment: string,
): Promise<Record<string, CallPath>> {
  const [litellmPort, routerPort, metricsPort] = (await findFreePorts(3)).map(String);
  const apiKey = `sk-${crypto.randomUUID()}`;
  // LiteLLM would otherwise download its list of prices.
  const env = { HOME: folder, LITELLM_LOCAL_MODEL_COST_MAP: 'True', LITELLM_LOG: 'ERROR' };
  const start = (port: string, ...words: string[]) =>
    startEndpoint(endings, {
      words: [...words, '--host', '127.0.0.1', '--port', port],
      origin: `http://127.0.0.1:${port}`,
      env,
      apiKey,
    });

  const config = join(folder, 'litellm.yaml');
  const params = { model: `hosted_vllm/${model}`, api_base: `${server}/v1`, api_key: 'none' };
  const models = [{ model_name: model, litellm_params: params }];
  writeFileSync(config, JSON.stringify({ model_list: models, general_settings: { master_key: apiKey } }));

  return {
    litellm: await start(litellmPort!, join(environment, 'bin/litellm'), '--config', config),
    'sglang-router': await start(
      routerPort!,
      ...[join(environment, 'bin/python'), '-m', 'sglang_router.launch_router', '--worker-urls', server],
      ...['--log-level', 'error', '--prometheus-host', '127.0.0.1', '--prometheus-port', metricsPort!],
    ),
  };
}

interface EndpointInit {
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly origin: string;
  readonly apiKey: string;
  readonly model?: string;
  /** @default the started process */
  readonly pids?: readonly number[];
}

/** Starts a program, and resolves once a call to the origin succeeds. No event says when that is. */
async function startEndpoint(endings: Endings, init: EndpointInit): Promise<CallPath> {
  const { words, env, origin, apiKey } = init;
  const child = spawn(words[0]!, words.slice(1), { env, stdio: 'ignore' });
  const failed = Promise.withResolvers<string>();
  child.once('error', ({ message }) => failed.resolve(message));
  child.once('exit', (code) => failed.resolve(`it has ended with ${code}`));
  endings.push(() => child.kill('SIGKILL'));

  const endpoint = { baseURL: `${origin}/v1`, apiKey, fetch };
  const run = (order: CallOrder) => makeCalls(order, () => postPrompt(endpoint, order.kind, init.model));

  for (const dueAt = Date.now() + startTimeoutMs; ;) {
    const [tried] = await Promise.allSettled([run({ kind: 'whole', count: 1, concurrency: 1 })]);
    if (tried.status === 'fulfilled') break;

    const reason =
      Date.now() > dueAt ? String(tried.reason) : await Promise.race([failed.promise, sleep(500)]);
    if (reason !== undefined) {
      throw new AmpError('AMP-1503', `"${words.join(' ')}" does not serve: ${reason}.`);
    }
  }
  return {
    pids: init.pids ?? [child.pid!],
    kinds: ['whole', 'streamed'],
    hasJit: words[0] === process.execPath,
    run,
  };
}

async function runBatch({ httpUrl, token }: NodeProcess, skill: string, order: CallOrder): Promise<void> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const body = JSON.stringify({ inputs: [JSON.stringify(order)] });

  let run = await (
    await fetch(`${httpUrl}/skills/${skill}/batches`, { method: 'POST', headers, body })
  ).json();
  while (run.id !== undefined && [undefined, 'waiting', 'running'].includes(run.state)) {
    run = await (await fetch(`${httpUrl}/runs/${run.id}?waitMs=40000`, { headers })).json();
  }
  if (run.state !== 'done' || run.bill.calls !== order.count) {
    throw new AmpError('AMP-1503', `The calls of ${skill} have failed: ${JSON.stringify(run)}.`);
  }
}
