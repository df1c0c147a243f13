/** `ampmesh demo incident`: agents on three nodes find the cause of an outage, of which each knows one part. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { AgentKind } from '../../apps/host/agent-kind.ts';
import { askDeadlineMs } from '../../apps/jobs/job/index.ts';
import { openModelKind } from '../../apps/launch/yaml/llm-agent-kind.ts';
import { type Model, serveModel } from '../../apps/llm/agent/index.ts';
import { addModelAdvice, findLocalModel } from '../../apps/llm/agent-file/local-model.ts';
import { readAgentFile } from '../../apps/llm/agent-file/read-agent-file.ts';
import { summariseJob } from '../../cli/ask/job-summary.ts';
import { showMarkdown } from '../../cli/ask/show-markdown.ts';
import { runAsk } from '../../cli/run-ask.ts';
import { block, json, print } from '../../cli/screen.ts';
import type { PooledFact } from '../../protocol/job/messages.ts';
import { knownEverywhere, startDemoMesh } from './demo-mesh.ts';
import { type DemoInit, hostAgents } from './demo-team.ts';

const examples = fileURLToPath(new URL('../../examples/incident', import.meta.url));
const names = ['shop', 'racks', 'cabling', 'network', 'canteen'];
const question = 'Why does checkout keep failing with a timeout?';

export async function runIncidentDemo({ out, isJson, stopped }: DemoInit): Promise<void> {
  const say = (text: string) => void (isJson || print(block(text)));
  const folder = join(out, `.mesh-${process.pid}`);
  say(
    `Starting ${names.length} agents on three nodes. Each knows only its own notes, from examples/incident.`,
  );
  const model = await findLocalModel();
  const mesh = await startDemoMesh({ folder, nodeCount: 3, mesh: `demo-${process.pid}`, pace: 1 });
  let stopAgents: (() => Promise<void>) | undefined;
  try {
    const open = model === undefined ? openWithoutLlm : openModelKind;
    const kinds = await Promise.all(names.map((name) => open(join(examples, `${name}.yaml`), say)));
    stopAgents = await hostAgents(kinds, { nodes: mesh.nodes, folder, say, question, ownerCount: 0 });
    await knownEverywhere(mesh.nodes, names);
    say(
      model === undefined
        ? `\nNo LLM was found, so each agent passes on its best matching note.\n${addModelAdvice}`
        : `\nThe LLM ${model.name} at ${model.url} chooses the notes, and writes the answer.`,
    );
    say(`\n> ampmesh ask "${question}"\n`);
    const interrupted = new AbortController();
    void stopped?.then(() => interrupted.abort());
    const { result, answer, files } = await runAsk({
      ...{ intent: question, attach: [], out: join(out, 'incident'), deadlineMs: askDeadlineMs },
      ...{ nodes: mesh.nodes, signal: interrupted.signal, write: isJson ? undefined : print },
      isColoured: process.stdout.isTTY === true && process.env.NO_COLOR === undefined,
      columns: process.stdout.columns,
    });
    const jobs = [{ name: 'incident', ...summariseJob(result, question, answer), files }];
    if (isJson) print(json({ nodes: 3, jobs }));
    say(['', question, ...drawChain(result.view.team?.facts ?? [])].join('\n'));
    say(['', ...(model ? [showMarkdown(answer.text, process.stdout)] : []), ...answer.open].join('\n'));
    if (stopped === undefined) return;
    say('Ask your own in another terminal: npx ampmesh ask "Why do uploads to Wren hang?"\nCtrl-C ends it.');
    await stopped;
  } finally {
    await stopAgents?.();
    await mesh.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Each fact stands below the one that led to it. */
function drawChain(facts: readonly PooledFact[], from?: number, indent = ''): readonly string[] {
  return facts.flatMap(({ by, text, clue }, at) =>
    clue === from ? [`${indent}└ ${by}: ${text}`, ...drawChain(facts, at, `${indent}  `)] : [],
  );
}

/** In place of an LLM: it chooses the note that is offered first, and its answer is the list of facts. */
const listFacts: Model = async ({ schema, prompt }) => {
  if (schema !== undefined)
    return { text: JSON.stringify({ notes: [1], plan: { action: 'answer' } }), tokenCount: 0 };
  const facts = [...prompt.matchAll(/^`{3,} (\[\d+\]) .*\n(.*)$/gm)].map(
    ([, number, text]) => `- ${text} ${number}`,
  );
  return {
    text: ['No LLM is running, so here are only the facts that the agents pooled.', '', ...facts].join('\n'),
    tokenCount: 0,
  };
};

function openWithoutLlm(path: string, say: (line: string) => void): AgentKind {
  const { name, can, instructions = '' } = readAgentFile(path, readFileSync(path, 'utf8'), say);
  return {
    ...{ name, capabilities: [{ text: can }], threshold: 0 },
    serve: ({ agent }) =>
      serveModel(agent, { can, instructions, models: [{ name: 'none', call: listFacts }] }),
  };
}
