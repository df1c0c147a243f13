/** The commands are the oracle for the pages about the mesh. */
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import type { RunSummary } from '../../apps/runs/index.ts';
import { moneyText, shortly } from '../../web/ui/parts/format.ts';
import type { ServiceMachine } from '../harness/service-machine.ts';
import type { ConsoleScene } from './console-scene.ts';

export const patience = { timeout: 45_000, interval: 500 };
export const parseLines = (text: string) =>
  text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));

/** The page must say what the commands say about runs, agents, costs and shares. */
export async function compareWithCommands(page: Page, scene: ConsoleScene, machine: ServiceMachine) {
  const region = (name: string) => page.getByRole('region', { name, exact: true });
  const go = (name: string) => page.getByRole('banner').getByRole('link', { name }).click();

  const runs: RunSummary[] = parseLines(await machine.run('run', 'list', '--json')).reverse();
  await go('Runs');
  await expect
    .poll(
      () =>
        region('All runs')
          .locator('tbody a')
          .evaluateAll((all) => all.map((link) => decodeURIComponent((link as HTMLAnchorElement).hash))),
      patience,
    )
    .toEqual(runs.map(({ id }) => `#/runs/${id}`));
  await expect
    .poll(
      async () =>
        (await readRows(page, 'All runs')).map(([, state, , , cost]) => [state!.toLowerCase(), cost]),
      patience,
    )
    .toEqual(
      runs.map(({ note, spent }) => [
        expect.stringContaining(shortly(note, 140).toLowerCase()),
        spent?.cost ? moneyText(spent.cost) : '',
      ]),
    );

  const agents: { name: string; capabilities: string[] }[] = JSON.parse(
    await machine.run('agents', '--json'),
  );
  const names = new Set(agents.flatMap(({ name, capabilities }) => (capabilities.length > 0 ? name : [])));
  await go('Agents');
  await expect
    .poll(async () => new Set((await readRows(page, /^\d+\sagents/)).map(([name]) => name)), patience)
    .toEqual(names);

  for (const [by, field] of Object.entries({ person: 'caller', agent: 'agent' })) {
    const usage: Record<string, number>[] = JSON.parse(
      await machine.run('models', 'usage', '--by', by, '--json'),
    );
    await page.goto(new URL(`#/costs?by=${by}`, page.url()).href);
    await expect
      .poll(
        async () =>
          (await readRows(page, `By ${by}`)).map(([name, calls, , cost]) => [name, calls, cost]).sort(),
        patience,
      )
      .toEqual(
        usage.map((row) => [row[field], row.calls!.toLocaleString('en'), moneyText(row.cost!)]).sort(),
      );
  }
  const billed =
    scene.llm.calls.reduce((sum, call) => sum + 3 * call.promptTokens + 15 * call.answerTokens, 0) / 1e6;
  await page.locator('.figure', { hasText: 'Last 7 days' }).getByText(moneyText(billed)).waitFor();

  const [model] = JSON.parse(await machine.run('models', '--json'));
  const { passages } = JSON.parse(await machine.run('search', 'When is tea served?', '--json'));
  await go('Shared');
  await region('Models').getByText(`${model.name}on ${model.machine}`).waitFor();
  await expect
    .poll(() => region('Folders and other sources').locator('b').allInnerTexts(), patience)
    .toEqual([passages[0].name]);
}

export async function readRows(page: Page, name: string | RegExp): Promise<string[][]> {
  const rows = await page.getByRole('region', { name }).locator('tbody tr').all();
  return Promise.all(rows.map((row) => row.locator('td').allInnerTexts()));
}
