/** The caller of `deploy.system.test.ts`. Each line on stdin lists skills or descriptions. It calls all at once, and prints how they end. */
import { createInterface } from 'node:readline';
import { startAgents } from '../../../client/define/agent/start-agents.ts';
import { defineAgent, defineSkill } from '../../../client/define/index.ts';

export interface CallEnd {
  readonly skill: string;
  readonly answer?: string;
  readonly error?: string;
}

const [self] = await startAgents([defineAgent({ name: 'caller' })], { onWarning: console.error });

function call(skill: string): Promise<CallEnd> {
  const terms = { timeoutMs: 3_600_000 };
  const calling = skill.includes(' ')
    ? self!.call(skill, 'plates', terms)
    : self!.call(defineSkill({ name: skill, description: skill }), '', terms);
  return calling.then(
    (answer) => ({ skill, answer: String(answer) }),
    (error) => ({ skill, error: String(error) }),
  );
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await Promise.all((JSON.parse(line) as string[]).map(call))));
}
process.exit();
