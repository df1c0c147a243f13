/** `flow plan` with methods, and a run's earlier states. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { inlineSteps } from '../../../cli/workflows/inline-steps.ts';
import { type Method, readMethods, saveMethod } from '../../../cli/workflows/methods.ts';
import { type PlanInit, planFlow } from '../../../cli/workflows/plan-flow.ts';
import { rewindRun } from '../../../cli/workflows/run-history.ts';
import { type FlowWorld, inFlowWorld } from '../../harness/flow-mesh.ts';

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'ampmesh-methods-'));
  vi.stubEnv('AMPMESH_HOME', home);
  return () => rmSync(home, { recursive: true });
});

async function planAndRun({ owner, flows }: FlowWorld, goal: string, more: Partial<PlanInit> = {}) {
  const { text, source } = await planFlow(owner, {
    goal,
    must: [],
    by: 'Plans work',
    past: [],
    methods: readMethods(),
    ...more,
  });
  return { source, ...(await flows.result(await flows.start(parse(text)))) };
}

test('goals with known methods are planned and run without the planner, and with a review once there is a reviewer', () =>
  inFlowWorld(async (world) => {
    const planner = await world.hire('Plans work');
    const coder = await world.hire('Changes code');
    const listSteps = async (goal: string, method?: string) =>
      (await planAndRun(world, goal, { method })).steps.map(({ name, state }) => `${name} ${state}`);

    expect(await listSteps('Fix the crash when saving {{cause}}')).toEqual(['cause done', 'fix done']);
    expect(coder.asked[1]!.task).toContain('remove its cause: Fix the crash when saving {{cause}}');

    await world.hire('Reviews code', () => 'ACCEPT');
    expect(await listSteps('Refactor the payment module')).toEqual([
      'survey done',
      'refactor-edit done',
      'refactor done',
    ]);
    expect(await listSteps('Export as CSV', 'feature')).toEqual([
      'design done',
      'build-edit done',
      'build done',
    ]);
    expect(planner.asked).toEqual([]);
  }));

test('the planner gets only the subgoal without a method, and nothing once the run is saved as a method', () =>
  inFlowWorld(async (world) => {
    const planner = await world.hire('Plans work', () => 'steps: { bake: { ask: Bake, who: Bakes bread } }');
    await world.hire('Bakes bread');
    writeFileSync(
      join(home, 'party.yaml'),
      'steps:\n  food: { goal: "Cater for {{goal}}" }\n  serve: { ask: "Serve {{food}}", who: Bakes bread }',
    );

    const run = await planAndRun(world, 'a summer party', { method: 'party', methods: readMethods(home) });
    expect(run.output).toMatch(/Serve did Bake.*Cater for a summer party/s);
    saveMethod('summer', run);

    expect(await planAndRun(world, 'the summer party')).toMatchObject({
      source: 'the method summer',
      end: 'complete',
    });
    expect(planner.asked.map(({ given }) => given.goal)).toEqual(['Cater for a summer party']);
    expect(() => saveMethod('other', { ...run, end: 'failed' })).toThrow('AMP-1502');

    const states = run.entries.map((_, count) =>
      rewindRun(run, count)
        .steps.map(({ state }) => state)
        .join(),
    );
    expect([...new Set(states)].slice(0, 4)).toEqual([
      'waiting,waiting',
      'working,waiting',
      'done,waiting',
      'done,working',
    ]);
    expect(rewindRun(run, run.entries.length).steps).toEqual(run.steps);
  }));

test('a method that uses itself, or methods that double at each level, end with an error', () =>
  inFlowWorld(async (world) => {
    const use = (name: string, method: string): Method => ({
      name,
      for: [],
      steps: { a: { goal: 'x', method }, b: { goal: 'x', method } },
    });
    const levels = Array.from({ length: 30 }, (_, at) => use(`m${at}`, `m${at + 1}`));
    const methods = [use('loop', 'loop'), ...levels, { name: 'm30', for: [], steps: { a: { ask: 'x' } } }];

    await expect(planAndRun(world, 'x', { method: 'loop', methods })).rejects.toMatchObject({
      code: 'AMP-1502',
    });
    await expect(planAndRun(world, 'x', { method: 'm0', methods })).rejects.toMatchObject({
      code: 'AMP-2604',
    });
  }));

test('every step of a subgoal waits for its approval, and later steps wait for all of them', () => {
  const steps = {
    a: { ask: '{{goal}}' },
    b: { ask: '{{a.size}}', if: 'a is big' },
    c: { ask: 'x', each: ['a'] },
  };

  expect(inlineSteps('pay', { goal: 'Pay {{a}}', after: ['approve'], if: [] }, steps)).toEqual({
    'pay-a': { ask: 'Pay {{a}}', after: ['approve'] },
    'pay-b': { ask: '{{pay-a.size}}', if: 'pay-a is big' },
    pay: { ask: 'x', each: ['a'], after: ['approve', 'pay-b'] },
  });
});
