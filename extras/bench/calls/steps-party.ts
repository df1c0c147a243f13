/** One side of `bench calls --part steps`. It speaks the line protocol of `party.ts`. */
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { createServer } from 'node:http2';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import type { NodeAddress } from '../../../client.ts';
import { listReleases } from '../lookup-mesh.ts';

export type StepsPartyInit = { readonly stepCount: number } & (
  | { readonly role: 'worker' | 'caller'; readonly node: NodeAddress; readonly release?: string | undefined }
  | { readonly role: 'restate-worker'; readonly folder: string }
  | { readonly role: 'restate-caller'; readonly url: string }
);

interface Party {
  readonly address?: string;
  call?(key: string): Promise<unknown>;
}

interface RestateContext {
  run(name: string, act: () => number): Promise<number>;
  get(name: string): Promise<number | null>;
  set(name: string, value: number): void;
}

const keyCount = 1_000;
const init: StepsPartyInit = JSON.parse(process.argv[2]!);

async function takeSteps(step: RestateContext['run']): Promise<string> {
  let sum = 0;
  for (let at = 0; at < init.stepCount; at++) sum += await step(`step ${at}`, () => 1);
  return String(sum);
}

async function joinMesh(node: NodeAddress, release: string | undefined): Promise<Party> {
  const { defineAgent, defineSkill, startAgents, createAgentKey } = (await listReleases(release)).at(
    -1,
  )!.client;
  const run = defineSkill({
    name: 'run',
    description: 'Takes steps',
    state: { name: 'runs', initial: { count: 0 } },
  });
  const handler = run.handle(
    (_text, self, work) => {
      work.state.count += 1;
      return takeSteps(self.step);
    },
    { concurrency: 64 },
  );

  const definition = defineAgent({ name: init.role, skills: init.role === 'worker' ? [handler] : [] });
  const connect = async () => ({ nodes: [node], key: await createAgentKey() });
  const [self] = await startAgents([definition], { connect, stateKey: await createAgentKey() });
  return { call: (key) => self!.call(run, '', { key }) };
}

async function serveRestate(folder: string): Promise<Party> {
  process.env.RESTATE_LOGGING = 'ERROR';
  const restate = createRequire(resolve(folder, 'package.json'))('@restatedev/restate-sdk');

  async function run(context: RestateContext): Promise<string> {
    context.set('count', ((await context.get('count')) ?? 0) + 1);
    return takeSteps((name, act) => context.run(name, act));
  }

  const server = createServer(
    restate.createEndpointHandler({ services: [restate.object({ name: 'runs', handlers: { run } })] }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { address: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** `fetch` would cost the caller several times as much CPU time. */
function callRestate(url: string): Party {
  const agent = new Agent({ keepAlive: true });
  return {
    async call(key) {
      const [response] = await once(
        request(`${url}/runs/${key}/run`, { method: 'POST', agent }).end(),
        'response',
      );
      return json(response);
    },
  };
}

function openParty(): Party | Promise<Party> {
  if (init.role === 'restate-worker') return serveRestate(init.folder);
  return init.role === 'restate-caller' ? callRestate(init.url) : joinMesh(init.node, init.release);
}

const party = await openParty();
console.log(JSON.stringify({ address: party.address }));

for await (const line of createInterface({ input: process.stdin })) {
  const [count, concurrency]: [number, number] = JSON.parse(line);
  const timesMs: number[] = [];
  let sent = 0;

  async function callInTurn(): Promise<void> {
    while (sent < count) {
      const startedMs = performance.now();
      const reply = await party.call!(`k${sent++ % keyCount}`);
      if (reply !== String(init.stepCount)) throw new Error(`A wrong reply: ${JSON.stringify(reply)}`);
      timesMs.push(performance.now() - startedMs);
    }
  }

  await Promise.all(Array.from({ length: concurrency }, callInTurn));
  console.log(JSON.stringify({ timesMs }));
}
process.exit();
