/** A user who has only a provider's key gets a cited answer with `up`, two `add` and `ask`. */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { type ProviderName, startProvider } from '../apps/providers/loopback-providers.ts';
import { ownPortFlags, ServiceMachine } from '../harness/service-machine.ts';
import { isGate } from '../tiers.ts';

/** The scripted model reads seven annexes for this, which do not fit into 8,192 tokens. */
const question = 'How much notice does the Acme contract need?';
/** A provider is far away, so `ask` could start before the models are announced. */
const listDelayMs = 500;
const calledModels = {
  openai: ['gpt-5', 'gpt-5-mini'],
  anthropic: ['claude-opus-5-5'],
  gemini: ['gemini-3-flash-preview'],
};

export async function expectFirstAnswers(installed: string): Promise<void> {
  const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-first-')));
  machine.command = join(installed, 'cli/ampmesh.js');
  onTestFinished(async () => {
    await machine.try('down');
    rmSync(machine.home, { recursive: true, force: true });
  });
  writeContracts(machine);

  await machine.run('up', ...(await ownPortFlags()));
  await machine.run('add', 'contracts');
  const providers: readonly ProviderName[] = isGate ? ['openai'] : ['openai', 'anthropic', 'gemini'];
  for (const name of providers) await expectCitedAnswer(machine, name);
  await expectAdvice(machine);

  const git = (...words: string[]) =>
    execFileSync('git', words, { cwd: machine.home, env: machine.env, stdio: 'pipe' });
  git('init');
  expect(existsSync(join(machine.home, 'ampmesh-out/answer.md'))).toBe(true);
  expect(String(git('status', '--short'))).not.toContain('ampmesh-out');
}

async function expectCitedAnswer(machine: ServiceMachine, name: ProviderName): Promise<void> {
  using provider = await startProvider(name, listDelayMs);
  Object.assign(machine.env, provider.env);

  const { said } = await machine.try('add', name);
  expect(said).toMatch(
    /272000 tokens; \$[\d.]+ .*Everybody .* may spend this key.*sources .* are sent to 127/s,
  );
  expect(await machine.run('ask', question, '--fresh')).toMatch(/45 days \[1\].*annex-7\.md/s);
  expect([...new Set(provider.requests.flatMap(({ model }) => model ?? []))]).toEqual(calledModels[name]);
  await machine.run('remove', name);
}

async function expectAdvice(machine: ServiceMachine): Promise<void> {
  using provider = await startProvider('openai');
  Object.assign(machine.env, provider.env);

  await machine.untilOutput(/run: ampmesh add openai/, 'models');
  for (const asked of [question, 'Who calls computeShippingRate?']) {
    expect((await machine.try('ask', asked, '--fresh')).said).toContain('run: ampmesh add openai');
  }
  expect(provider.requests).toEqual([]);
}

function writeContracts(machine: ServiceMachine): void {
  machine.write('contracts/acme.md', 'The Acme contract needs notice as its annexes say.\n');
  for (let number = 1; number <= 7; number++) {
    const clauses = Array.from(
      { length: 70 },
      (_, at) => `Clause ${number}.${at} covers pump ${at * number} and its valves.`,
    );
    const rule = number === 7 ? 'The last annex allows 45 days.' : '';
    machine.write(`contracts/annex-${number}.md`, `${rule}\n${clauses.join(' ')}\n`);
  }
}
