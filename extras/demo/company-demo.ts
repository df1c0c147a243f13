/** `ampmesh demo company`: a small company whose folders lie on three nodes, a link to its chat, and a question for two owners. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { askDeadlineMs } from '../../apps/jobs/job/index.ts';
import { createShareKind } from '../../apps/launch/folder/share-kind.ts';
import { openModelKind } from '../../apps/launch/yaml/llm-agent-kind.ts';
import { addModelAdvice, findLocalAccess, findLocalModel } from '../../apps/llm/agent-file/local-model.ts';
import { summariseJob } from '../../cli/ask/job-summary.ts';
import { runAsk } from '../../cli/ask/run-ask.ts';
import { showMarkdown } from '../../cli/ask/show-markdown.ts';
import { block, json, print } from '../../cli/terminal/screen.ts';
import { fetchModels } from '../../client/models/index.ts';
import { readView } from '../../node/local/node-client.ts';
import { rankChatModels } from '../../protocol/models/shared-models.ts';
import { startDemoMesh } from './demo-mesh.ts';
import { type DemoInit, hostAgents } from './demo-team.ts';

const company = fileURLToPath(new URL('../../examples/company', import.meta.url));
/** Each node with the folder that it shares. */
const machines = { office: 'people', 'legal-laptop': 'legal', factory: 'operations' };
/** The accident report at the factory says what happened, and the staff directory in the office names the manager. */
const question = 'What happened to Tobin Wrayford at kettle 2, and who does he report to?';

export async function runCompanyDemo({ out, isJson, stopped }: DemoInit): Promise<void> {
  const say = (text: string) => void (isJson || print(block(text)));
  const folder = join(out, `.mesh-${process.pid}`);
  say('Starting an invented company on this machine. Its files stay on three nodes:');
  for (const [node, name] of Object.entries(machines)) {
    say(`  ${node.padEnd(13)} shares examples/company/${name}`);
  }
  // Before the demo's own nodes run, the only local node is the user's.
  const model = (await findLocalModel()) ?? (await findSharedModel().catch(() => undefined));
  const mesh = await startDemoMesh({
    folder,
    nodeCount: 3,
    names: Object.keys(machines),
    mesh: `demo-${process.pid}`,
    pace: 1,
  });
  let stopAgents: (() => Promise<void>) | undefined;
  try {
    const kinds = Object.values(machines).map((name) =>
      createShareKind(name, { folder: join(company, name), share: 'files' }),
    );
    if (model !== undefined) {
      const file = join(folder, 'assistant.yaml');
      writeFileSync(file, JSON.stringify({ can: 'Answers questions from the company’s documents', model }));
      kinds.push(await openModelKind(file, say));
    }
    say('\nIndexing the files. The first start also downloads a 23 MB embedding model.');
    stopAgents = await hostAgents(kinds, { nodes: mesh.nodes, folder, say, question, ownerCount: 3 });
    say(
      model === undefined
        ? `\nNo LLM was found, so an answer is the matching passages with their sources.\n${addModelAdvice}`
        : `\nThe LLM ${model.name} at ${model.url} writes the answers.`,
    );
    const { code } = await readView<{ code: string }>(mesh.nodes[0]!, '/page/links', { method: 'POST' });
    const link = `${mesh.nodes[0]!.httpUrl}/#code=${code}&page=chat`;
    if (stopped !== undefined) say(`\nOpen the chat: ${link}`);
    say(`\n> ampmesh ask "${question}"\n`);
    const interrupted = new AbortController();
    void stopped?.then(() => interrupted.abort());
    const { result, answer, files } = await runAsk({
      showsOffers: true,
      intent: question,
      attach: [],
      out: join(out, 'company'),
      deadlineMs: askDeadlineMs,
      nodes: mesh.nodes,
      write: isJson ? undefined : print,
      isColoured: process.stdout.isTTY === true && process.env.NO_COLOR === undefined,
      columns: process.stdout.columns,
      signal: interrupted.signal,
    });
    if (isJson) {
      print(
        json({
          nodes: 3,
          link,
          jobs: [{ name: 'company', ...summariseJob(result, question, answer), files }],
        }),
      );
    }
    // Without an LLM to combine them, each owner's passages are shown.
    const text = model ? answer.text : answer.parts.map((part) => part.text).join('\n\n');
    say(['', showMarkdown(text, process.stdout), ...answer.open].join('\n'));
    if (stopped === undefined) return;
    say(`\nAsk your own questions in the chat: ${link}`);
    say(
      'The link works once. "npx ampmesh open" prints another, and "npx ampmesh chat" is the chat in a terminal.\nCtrl-C ends it.',
    );
    await stopped;
  } finally {
    await stopAgents?.();
    await mesh.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The best model of the user's own mesh that is not hosted, and so costs nothing. It rejects if no node runs here. */
async function findSharedModel() {
  const access = findLocalAccess();
  const [best] = rankChatModels(
    (await fetchModels(access))?.filter((model) => model.mayCall && !model.isHosted) ?? [],
  );
  // The demo's nodes inherit the variable, and would refuse a name that looks like a setting.
  process.env.COMPANY_DEMO_KEY = access.apiKey;
  return best && { url: access.baseURL, name: best.name, key: 'env:COMPANY_DEMO_KEY' };
}
