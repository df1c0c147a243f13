import { askOrRecall } from '../../../../apps/jobs/ask/index.ts';
import { meshOperations } from '../../../../apps/llm/tools/mesh-operations.ts';
import { type Agent, composeAnswer } from '../../../../client.ts';

/** Performs an operation of the table with the TypeScript client, and returns what the agent saw. */
export async function performOperation(
  agent: Agent,
  op: string,
  { question, ...input }: Record<string, unknown>,
): Promise<string> {
  if (op === 'ask') {
    return JSON.stringify(composeAnswer(await askOrRecall(agent, { query: String(question), ...input })));
  }

  const one = meshOperations[op as keyof typeof meshOperations];
  return JSON.stringify(
    await one.run(one.input.parse(input), { agent, signal: new AbortController().signal }),
  );
}
