/**
 * A program that calls skills in turn at a fixed rate: `node caller.ts RATE SKILL…`. For each line on stdin, it prints the
 * answers and failures since the last line.
 */
import { createInterface } from 'node:readline';
import { startAgents } from '../../../client/define/agent/start-agents.ts';
import { defineAgent, defineSkill } from '../../../client/define/index.ts';

const [rate, ...names] = process.argv.slice(2);
const skills = names.map((name) => defineSkill({ name, description: 'Names its version', readOnly: true }));
const [self] = await startAgents([defineAgent({ name: 'caller' })], { onWarning: console.error });
const open = new Set<Promise<unknown>>();
let tally = { answers: {} as Record<string, number>, failures: [] as string[], sinceMs: performance.now() };

function call(skill: (typeof skills)[number]): void {
  const running = self!.call(skill, 'hello').then(
    (answer) => Object.assign(tally.answers, { [answer]: (tally.answers[answer] ?? 0) + 1 }),
    (error) => tally.failures.push(String(error)),
  );
  open.add(running);
  void running.then(() => open.delete(running));
}

// A late timer catches up, so a slow mesh does not lower the rate.
let count = 0;
const startMs = performance.now();
setInterval(() => {
  while (count < ((performance.now() - startMs) / 1_000) * Number(rate)) {
    call(skills[count++ % skills.length]!);
  }
}, 10);

for await (const _ of createInterface({ input: process.stdin })) {
  await Promise.all([...open]);
  const { sinceMs, ...seen } = tally;
  tally = { answers: {}, failures: [], sinceMs: performance.now() };
  console.log(JSON.stringify({ ...seen, seconds: (performance.now() - sinceMs) / 1_000 }));
}
process.exit();
