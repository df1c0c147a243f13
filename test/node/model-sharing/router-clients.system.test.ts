/** Client libraries get the same replies through `ampmesh:auto` as from the chosen model's own server. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import OpenAI from 'openai';
import { beforeAll, expect, test } from 'vitest';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { createVenv } from '../../python/venv.ts';
import { isLong } from '../../tiers.ts';
import { answerWithHash } from './router-clients/answer-with-hash.ts';
import { useScene } from './scene.ts';

const routerModels = ['alpha', 'beta'];
const scene = useScene({ routerModels });
/** A model and its base URL: first the router, then each model's own server. */
const targets: [string, string][] = [];

beforeAll(async () => {
  await scene.start(1, []);
  targets.push(['ampmesh:auto', `${scene.mesh.nodes[0]!.httpUrl}/v1`]);
  for (const name of routerModels) {
    const server = await scene.serve(name);
    server.onCall = answerWithHash;
    scene.share(0, name, { url: server.url });
    await scene.untilListed(name, 1);
    targets.push([name, server.url]);
  }
});

/** Each list has the replies to a tool loop, a structured output and a stream. */
function expectUnchanged([routed, ...direct]: readonly (readonly unknown[])[]): void {
  expect(routed).toEqual([0, 1, 2].map((at) => expect.toBeOneOf(direct.map((replies) => replies[at]))));
  expect(routed).toEqual(
    [/after the tool$/, /\w{40}/, /\w{40}$/].map((pattern) => expect.stringMatching(pattern)),
  );
}

test('OpenAI’s JavaScript client', async () => {
  const messages = [{ role: 'user', content: 'Weather?' } as const];
  const weather = { name: 'weather', description: '', parameters: {}, function: () => 'sun in Oslo' };
  const format = { type: 'json_schema', json_schema: { name: 'place', schema: {} } } as const;
  const replies = targets.map(([model, baseURL]) => {
    const { completions } = new OpenAI({ baseURL, apiKey: scene.mesh.nodes[0]!.agentToken, maxRetries: 0 })
      .chat;
    return Promise.all([
      completions
        .runTools({ model, messages, tools: [{ type: 'function', function: weather }] })
        .finalContent(),
      completions
        .parse({ model, messages, response_format: format })
        .then(({ choices }) => choices[0]!.message.content),
      completions.stream({ model, messages }).finalContent(),
    ]);
  });
  expectUnchanged(await Promise.all(replies));
});

// Installing these libraries takes a minute.
test.runIf(isLong)('OpenAI’s Python client, openai-agents with both APIs, and LangChain', async () => {
  const fileOf = (name: string) => fromRoot(`test/node/model-sharing/router-clients/${name}`);
  const { python, install } = await createVenv(scene.mesh.folder);
  await install('--requirement', fileOf('requirements.txt'));
  const env = { OPENAI_API_KEY: scene.mesh.nodes[0]!.agentToken };
  const { stdout } = await promisify(execFile)(python, [fileOf('clients.py'), JSON.stringify(targets)], {
    env,
  });
  const byTarget: string[][][] = JSON.parse(stdout);
  for (const library of [0, 1, 2, 3]) expectUnchanged(byTarget.map((replies) => replies[library]!));
});
