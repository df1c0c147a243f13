/** Defined agents in a scenario get whole LLM replies, and their metrics are right or have a warning. */
import { describe, expect, test } from 'vitest';
import type { CallModel } from '../../../sim/llm/index.ts';
import { type Language, runStudy } from './run-study.ts';

type Code = Readonly<Record<Language, string>>;

const head: Code = {
  ts: "import { defineAgent, defineSkill, scriptLlm } from 'ampmesh';",
  py: 'import asyncio, time\nfrom ampmesh import Agent, AmpError, Skill, study',
};

/** Agents with these names, whose `onStart` has these lines and knows its `index`. */
function writeAgents(language: Language, names: readonly string[], lines: Code, top = ''): string {
  const body = lines[language].split('\n').map((line) => `        ${line}`);
  return language === 'ts'
    ? `${head.ts}\n${top}\nexport const agents = ${JSON.stringify(names)}.map((name, index) =>
        defineAgent({ name, async onStart(self) {\n${body.join('\n')}\n} }));`
    : `${head.py}\n${top}\ndef make(index, name):\n    self = Agent(name)\n    @self.on_start\n    async def start():
${body.join('\n')}\n    return self\nagents = [make(*one) for one in enumerate(${JSON.stringify(names)})]`;
}

const worker: Code = {
  ts: `const solve = defineSkill({ name: 'solve', description: 'Solves a problem', readOnly: true });
export const worker = defineAgent({ name: 'worker', skills: [solve.handle(async (problem, self) => {
  let count = 0;
  while (count < 10 && (await self.llm(problem + count).catch(() => undefined))) count++;
  return String(count);
})] });`,
  py: `worker = Agent("worker")
@worker.skill(Skill("solve", "Solves a problem", read_only=True))
async def solve(problem: str) -> str:
    for count in range(10):
        try:
            await worker.llm(f"{problem}{count}")
        except AmpError:
            return str(count)
    return "10"`,
};

const spend: Code = {
  ts: `const onUsage = ({ tokens }) => self.sample('billed', tokens);
self.sample('unlimited', Number(await self.call(solve, 'z')));
self.sample('byTokens', Number(await self.call(solve, 'x', { budget: { tokens: 50 }, onUsage })));
self.sample('byCost', Number(await self.call(solve, 'y', { budget: { cost: 0.05 } })));`,
  py: `on_usage = lambda usage: study.sample("billed", usage.tokens)
study.sample("unlimited", int(await self.call("solve", "z")))
study.sample("byTokens", int(await self.call("solve", "x", budget={"tokens": 50}, on_usage=on_usage)))
study.sample("byCost", int(await self.call("solve", "y", budget={"cost": 0.05})))`,
};
const spent = { unlimited: 10, byTokens: 3, byCost: 3, billed: 66 };

const longRun = { phases: { bootMs: 1_000, runMs: 120_000, settleMs: 0 }, until: 'finishedMs' };
const languageModels = {
  default: { url: 'http://model.invalid/v1', name: 'scripted', price: { in: 1_000, out: 1_000 } },
};
const callModel: CallModel = async (_, { prompt }) => ({
  text: 'A',
  tokenCount: 22,
  inputTokens: 20,
  outputTokens: 2,
  ...(prompt.includes('long') && { isCutOff: true }),
});

/** Twenty questions take 20 s, and the first ten are answered correctly. */
const quiz: Code = {
  ts: "for (let at = 0; at < 20; at++) { await self.sleep(1000); self.sample('accuracy', Number(at < 10)); }",
  py: 'for at in range(20):\n    await asyncio.sleep(1)\n    study.sample("accuracy", at < 10)',
};

describe.for(['ts', 'py'] as const)('in %s', { timeout: 300_000 }, (language) => {
  const run = (names: readonly string[], lines: Code, keys = {}, top = '') =>
    runStudy(language, writeAgents(language, names, lines, top), keys, callModel);

  test('an agent reads the belief that it has set', async () => {
    const { metrics, notes } = await run(['sensor'], {
      ts: `await self.graph.set('hall', 'temperature', 18);
self.measure('degrees', (await self.graph.get('hall', 'temperature')).value);`,
      py: `await self.graph.set("hall", "temperature", 18)
study.measure("degrees", (await self.graph.get("hall", "temperature")).value)`,
    });
    expect([metrics.degrees, notes]).toEqual([18, undefined]);
  });

  test('budgets of tokens and of cost limit a recorded LLM', async () => {
    const { metrics } = await run(['chair'], spend, { ...longRun, languageModels }, worker[language]);
    expect(metrics).toMatchObject(spent);
  });

  test('they also limit a scripted LLM, which takes the time that it is given', async () => {
    const script = {
      ts: "scriptLlm(() => ({ text: 'A', tokens: 22, cost: 0.022 }), { answerMs: 4000 });",
      py: 'study.script_llm(lambda _: {"text": "A", "tokens": 22, "cost": 0.022}, seconds=4)',
    };
    const { metrics } = await run(['chair'], spend, longRun, `${worker[language]}\n${script[language]}`);
    expect(metrics).toMatchObject(spent);
    expect(Math.floor((metrics.finishedMs! - 5_000) / 4_000)).toBe(16);
  });

  test('a whole reply is returned, and one that was cut off is refused', async () => {
    const ask: Code = {
      ts: `for (const prompt of ['short', 'long'])
  self.measure(prompt, await self.llm(prompt).then(() => 0, ({ code }) => Number(code.slice(4))));`,
      py: `for prompt in ["short", "long"]:
    try:
        await self.llm(prompt)
        study.measure(prompt, 0)
    except AmpError as error:
        study.measure(prompt, int(error.code[4:]))`,
    };
    expect((await run(['chair'], ask, { languageModels })).metrics).toMatchObject({ short: 0, long: 2704 });
  });

  test('`sample` and `count` take every value, and `measure` warns that it keeps the last of each node', async () => {
    const names = Array.from({ length: 20 }, (_, index) => `person-${index}`);
    const record: Code = {
      ts: `await self.sleep(100 * index);
self.measure('last', index); self.sample('all', index); self.count('people'); self.count('sum', index);
if (index === 0) for (const value of [1, 1]) self.measure('repeated', value);
if (index === 0) for (const value of [1, 0]) self.measure('changed', value);`,
      py: `await asyncio.sleep(index / 10)
study.measure("last", index); study.sample("all", index); study.count("people"); study.count("sum", index)
for value in [1, 1] if index == 0 else []: study.measure("repeated", value)
for value in [1, 0] if index == 0 else []: study.measure("changed", value)`,
    };

    // The nodes have seven, seven and six agents.
    const { metrics, notes } = await run(names, record);
    expect(metrics).toMatchObject({ last: 18, all: 9.5, people: 20, sum: 190, repeated: 1, changed: 0 });
    expect(notes?.map((note) => /overwritten values of (\w+)/.exec(note)?.[1])).toEqual(['changed', 'last']);
  });

  test('a metric cannot be both sampled and measured', async () => {
    const both = {
      ts: "self.sample('x', 1); self.measure('x', 1);",
      py: 'study.sample("x", 1); study.measure("x", 1)',
    };
    await expect(run(['chair'], both)).rejects.toThrow('"x" is both sampled and measured');
  });

  test('a run that ends during an `onStart` warns, and `until: finishedMs` waits for its end', async () => {
    const cut = await run(['chair'], quiz);
    expect(cut.metrics.accuracy).toBeGreaterThan(0.8);
    expect(cut.notes).toEqual([expect.stringContaining('before the `onStart` of every agent had ended')]);

    const whole = await run(['chair'], quiz, longRun);
    expect([whole.metrics.accuracy, whole.notes, whole.censored]).toEqual([0.5, undefined, undefined]);
    expect(Math.floor(whole.metrics.finishedMs! / 2_000)).toBeOneOf([12, 13]);
  });

  test('`finishedMs` waits for a machine that will restart, and not for one that is gone', async () => {
    const finish = async (fault: object) => {
      const faults = [{ kind: 'crash', peers: [1], fromMs: 10_000, ...fault }];
      return (await run(['ada', 'bo'], quiz, { ...longRun, faults })).metrics.finishedMs;
    };
    expect(await finish({})).toBeLessThan(30_000);
    expect(await finish({ untilMs: 40_000 })).toSatisfy((atMs) => atMs > 65_000 && atMs < 70_000);
  });

  test('a metric of the agents that is named finishedMs keeps its value', async () => {
    const own = { ts: "self.measure('finishedMs', 7);", py: 'study.measure("finishedMs", 7)' };
    expect((await run(['chair'], own, { until: 'finishedMs' })).metrics.finishedMs).toBe(7);
  });

  test('an error names its agent', async () => {
    const fails = {
      ts: "if (index === 3) throw new Error('no luck');",
      py: 'if index == 3: raise ValueError("no luck")',
    };
    await expect(run(['ada', 'bo', 'cy', 'di'], fails)).rejects.toThrow(/The code of di .*no luck/);
  });

  test.for([3_600_000, -3_600_000])(
    'a clock fault of %i ms reaches the agents of its machine',
    async (aheadMs) => {
      const watch: Code = {
        ts: `const began = Date.now();
for (const phase of ['during', 'after']) {
  await self.sleep(10_000);
  self.measure(self.name + phase, Math.round((Date.now() - began) / 1000));
}`,
        py: `began = time.time()
for phase in ["during", "after"]:
    await asyncio.sleep(10)
    study.measure(self.name + phase, round(time.time() - began))`,
      };
      const faults = [{ kind: 'clock', peers: [1], aheadMs, fromMs: 10_000, untilMs: 20_000 }];
      const { metrics } = await run(['a', 'b'], watch, { ...longRun, faults });
      expect(metrics).toMatchObject({ aduring: 10, aafter: 20, bduring: 10 + aheadMs / 1_000, bafter: 20 });
    },
  );
});

test('`modelClient` says that it does not work in a scenario', async () => {
  const code = writeAgents('ts', ['chair'], { ts: 'self.modelClient();', py: '' });
  await expect(runStudy('ts', code)).rejects.toThrow('`self.modelClient` does not work in a scenario');
});
