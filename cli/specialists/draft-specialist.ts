/** Writes the agent file for a subject, and tries it on known answers. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import * as z from 'zod';
import { relevantScoreMin } from '../../apps/documents/client/index.ts';
import type { AgentFile } from '../../apps/llm/agent-file/agent-fields.ts';
import { parseAgentYaml, readAgentFile, readSaved } from '../../apps/llm/agent-file/read-agent-file.ts';
import { type EvalCase, isRight } from '../../apps/scores/index.ts';
import { readOutputData } from '../../apps/workflows/definition/placeholders.ts';
import { type Agent, fenceRule, fenceText, searchDocuments, searchTools } from '../../client.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { toName } from '../deploy/as-deployer.ts';
import { type MeteredLlm, openMeteredLlm, openTrialAgent } from '../improve/open-trial-agent.ts';
import { normalizeQuestion } from '../improve/split-cases.ts';

export interface DraftInit {
  readonly folder: string;
  readonly requests: readonly string[];
  /** Known answers on the subject. The draft does not see the cases that it is tried on. */
  readonly cases: readonly EvalCase[];
  readonly signal: AbortSignal;
}

const examplesMax = 16;
/** If there are known answers for all requests, the draft still needs some of them. */
const examplesMin = 5;
const casesMax = 20;

const replySchema = z.object({
  name: z.string(),
  can: z.string(),
  instructions: z.string(),
  tools: z.array(z.string()),
});
const task = `Nobody answered these requests well. Define an AI agent for their common subject. Do not answer them. Reply with JSON:
"name": one or two words. "can": one sentence on what it does, starting with a verb. Requests are matched against it. "instructions": how it should work, without facts about the subject.
"tools": the ids of the listed tools that it needs, if any.`;

/** @throws Error if there is no LLM, or its reply is no valid agent */
export async function draftSpecialist(agent: Agent, { folder, requests, cases, signal }: DraftInit) {
  const isCaseOf = (request: string) => (evalCase: EvalCase) =>
    normalizeQuestion(evalCase.ask) === normalizeQuestion(request);
  const unknown = requests.filter((request) => !cases.some(isCaseOf(request)));
  const examples = [...new Set([...unknown, ...requests])].slice(
    0,
    Math.min(examplesMax, Math.max(examplesMin, unknown.length)),
  );
  const unseen = cases
    .filter((example) => !examples.some((request) => isCaseOf(request)(example)))
    .slice(0, casesMax);

  const path = join(folder, 'specialist.yaml');
  const model = findModel(folder);
  const llm = await openMeteredLlm(path, readAgentFile(path, stringify({ can: 'Drafts', model })), undefined);
  const offered = await searchTools(agent, examples.join(' ').slice(0, 1_000).toWellFormed());
  const reply = await llm.modelFor('drafter').call({
    system: `${task} ${fenceRule}`,
    prompt: [
      fenceText({ origin: 'requests', text: examples.join('\n') }),
      fenceText({
        origin: 'tools',
        text: offered.map(({ id, description }) => `${id}: ${description}`).join('\n'),
      }),
    ].join('\n'),
    schema: z.toJSONSchema(replySchema),
    signal,
  });
  const written = replySchema.safeParse(readOutputData(reply.text)).data;
  if (written === undefined) {
    throw new Error('The LLM did not reply with a name, a capability and instructions.');
  }

  const folders = await findFolders(agent, examples);
  const tools = offered.map(({ id }) => id).filter((id) => written.tools.includes(id));
  // Every agent file reaches the open tools through `search_tools` and `call_tool`.
  const instructions = [
    written.instructions,
    ...(folders.length > 0 ? [`Search these shared folders first: ${folders.join(', ')}.`] : []),
    ...(tools.length > 0
      ? [`These shared tools may help: ${tools.join(', ')}. search_tools shows their arguments.`]
      : []),
  ];
  const text = stringify({
    can: written.can,
    examples,
    instructions: instructions.join('\n'),
    model,
    ...(folders.length > 0 && { search: true }),
    serve: { min: 1 },
  });

  return {
    name: toName(written.name),
    text,
    trial: await tryDraft(agent, readAgentFile(path, text), llm, unseen),
  };
}

/** The model of the folder's first LLM agent, as it is written there. */
function findModel(folder: string): unknown {
  const paths = globSync('*.{yaml,yml}', { cwd: folder })
    .sort()
    .map((name) => join(folder, name));
  const models = paths.map(
    (path) => fieldsOf(parseAgentYaml(path, readSaved(path, 'The agent’s file')).toJson()).model,
  );
  return models.find((model) => model !== undefined) ?? 'auto';
}

async function findPassages(agent: Agent, request: string) {
  const { passages } = await searchDocuments(agent, request, { limit: 3 });
  return passages.filter(({ score }) => score >= relevantScoreMin);
}

async function findFolders(agent: Agent, requests: readonly string[]): Promise<readonly string[]> {
  const names = new Set<string>();
  for (const request of requests) for (const { name } of await findPassages(agent, request)) names.add(name);
  return [...names];
}

/** The draft runs on a node of its own, so it has no tools, and gets the mesh's passages with each case. */
async function tryDraft(
  agent: Agent,
  file: AgentFile,
  llm: MeteredLlm,
  cases: readonly EvalCase[],
): Promise<string> {
  if (cases.length === 0) return 'No trial: there are no known answers on this subject (--cases).';

  const trial = await openTrialAgent(file, undefined, llm);
  const counts = { draft: 0, plain: 0, failed: 0 };
  try {
    for (const example of cases) {
      const facts = [...example.facts, ...(await findPassages(agent, example.ask)).map(({ text }) => text)];
      for (const arm of ['draft', 'plain'] as const) {
        const reply = await trial.answer(arm === 'draft' ? file.instructions! : '', { ...example, facts });
        if ('failure' in reply) counts.failed += 1;
        else if (isRight(example, reply.text)) counts[arm] += 1;
      }
    }
  } finally {
    await trial.stop();
  }

  const failures = counts.failed > 0 ? ` ${counts.failed} answers failed.` : '';
  return `Right on ${counts.draft} of ${cases.length} unseen requests, without tools. The same model without its instructions: ${counts.plain}.${failures}`;
}
