/** Every whole program of the guides prints as a scenario what it prints under `agent dev` and in `testMesh`. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { listGuidePrograms, shortenLike } from '../../client/agents/guide-programs.ts';
import { runStudy } from './run-study.ts';

const keys = {
  phases: { bootMs: 100, runMs: 250_000, settleMs: 5_000 },
};

/** Added to each program. */
const scripts = {
  ts: `import { scriptLlm } from 'ampmesh';
scriptLlm(({ prompt }) => (prompt.includes('invoice') ? 'billing' : 'repairs'));`,
  py: `from ampmesh.study import script_llm
script_llm(lambda prompt: "billing" if "invoice" in prompt else "repairs")`,
};

const programs = (['ts', 'py'] as const).flatMap((language) =>
  listGuidePrograms(language).map((program) => ({ ...program, language })),
);

test.for(programs)(
  '$file prints as a scenario what its guide shows',
  { timeout: 300_000 },
  async ({ path, shown, language }) => {
    const { events = [] } = await runStudy(language, readFileSync(path, 'utf8') + scripts[language], keys);

    // The guides leave out warnings.
    const printed = events.flatMap(({ text }) => /^logs: (.*)/s.exec(String(text))?.[1] ?? []);
    expect(shortenLike(shown, printed)).toEqual(shown);
  },
);
