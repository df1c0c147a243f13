/** What holds for any model on a real server. Nothing here depends on the quality of its answers. */
import { describe, expect, test } from 'vitest';
import { cancelCall } from './cancel-call.ts';
import { hasServer, teams, useRealScene } from './real-scene.ts';

describe.runIf(hasServer)('a real LLM server', { timeout: 300_000 }, () => {
  const real = useRealScene();

  test('a reply that meets its limit says so, and a stream has the same text', async () => {
    const { choices, usage } = await (await real.chat({ max_tokens: 5 })).json();
    const events = await (await real.chat({ max_tokens: 5, stream: true })).text();
    const deltas = [...events.matchAll(/^data: (\{.*)/gm)].map(
      ([, json]) => JSON.parse(json!).choices[0].delta,
    );

    expect([choices[0].finish_reason, usage.completion_tokens]).toEqual(['length', 5]);
    expect(deltas.map(({ content }) => content).join('')).toBe(choices[0].message.content);
  });

  test('`choices` gives one of them', async () => {
    expect(teams).toContain(await real.caller.llm('My screen is broken.', { choices: teams }));
  });

  test('a prompt beyond the window is refused, and is not billed', async ({ skip }) => {
    const window = (await real.scene.modelsAt(0))[0]!.window;
    skip(window === undefined, 'The server states no window.');
    const billedBefore = await real.countBilled();

    await expect(real.caller.llm('word '.repeat(2 * window!))).rejects.toMatchObject({
      facts: { status: 400 },
    });
    expect(await real.countBilled()).toBe(billedBefore);
  });

  test('the ledger has what the server has counted, for whole replies, streams and `self.llm`', async ({
    skip,
  }) => {
    const billedBefore = await real.countBilled();
    const writtenBefore = await real.countWritten();
    skip(writtenBefore === undefined, 'The server has no counters.');

    await (await real.chat({ max_tokens: 3 })).text();
    await (await real.chat({ max_tokens: 4, stream: true })).text();
    await real.caller.llm('My invoice is wrong.', { choices: teams });

    const written = (await real.countWritten())! - writtenBefore!;
    expect(written).toBeGreaterThan(7);
    expect((await real.countBilled()) - billedBefore).toBe(written);
  });

  test('a cancelled call stops at the server, and frees its slot in the mesh', async ({ skip }) => {
    skip((await real.readSlot()) === undefined, 'The server does not show its slots.');

    await cancelCall(real);
    expect(await real.scene.modelsAt(0)).toMatchObject([{ running: 0, waiting: 0 }]);
  });
});
