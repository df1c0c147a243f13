/**
 * Right answers and tokens on ten model-written tasks, when a person or a model writes the LLMs' replies. Each run answers
 * the calls for which the folder `POOLING_REPLIES` has a `.txt` file, and writes the next prompts there as `.md` files.
 * Repeat it until `answers.json` has every task.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { pass } from '../../harness/flow-mesh.ts';
import { type Call, inTeamWorld } from './team-world.ts';

interface Tasks {
  readonly tasks: readonly { readonly question: string; readonly answer: string }[];
  readonly agents: readonly {
    readonly name: string;
    readonly can: string;
    readonly notes: readonly string[];
  }[];
}

const folder = process.env.POOLING_REPLIES;

test.skipIf(folder === undefined)('tasks whose facts are spread over many agents', () => {
  const { tasks, agents }: Tasks = JSON.parse(
    readFileSync(new URL('../../data/pooling/tasks.json', import.meta.url), 'utf8'),
  );
  const answersFile = join(folder!, 'answers.json');
  const answers = existsSync(answersFile) ? JSON.parse(readFileSync(answersFile, 'utf8')) : {};
  const roles = Object.fromEntries(
    agents.map(({ name, can, notes }) => [
      name,
      { can, instructions: `Your own notes:\n- ${notes.join('\n- ')}` },
    ]),
  );
  let waiting = Promise.withResolvers<undefined>();

  function reply({ system, prompt, schema, signal }: Call): string | Promise<string> {
    const text = `# System\n${system}\n\n# User\n${prompt}\n`;
    const file = join(folder!, createHash('sha256').update(text).digest('hex').slice(0, 8));
    if (existsSync(`${file}.txt`)) return readFileSync(`${file}.txt`, 'utf8');
    writeFileSync(`${file}.md`, text);
    if (schema !== undefined) writeFileSync(`${file}.schema.json`, JSON.stringify(schema));
    waiting.resolve(undefined);
    return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  }

  return inTeamWorld({ roles, reply, delayMs: () => 0 }, async ({ ask, calls }) => {
    for (const [at, { question, answer }] of tasks.entries()) {
      if (at in answers) continue;
      waiting = Promise.withResolvers();
      calls.length = 0;
      const stop = new AbortController();
      const asked = ask(question, { signal: stop.signal });
      const result = await Promise.race([asked, waiting.promise]);
      if (result === undefined) {
        // The other calls of this round begin meanwhile.
        await pass(2_000);
        stop.abort();
        await Promise.allSettled([asked, pass(5_000)]);
        continue;
      }
      expect(result.spent?.calls).toBe(calls.length);
      answers[at] = {
        right: answer,
        given: result.text,
        end: result.end,
        calls: calls.length,
        tokens: result.spent?.tokens,
      };
    }
    writeFileSync(answersFile, JSON.stringify(answers, undefined, 2));
  });
});
