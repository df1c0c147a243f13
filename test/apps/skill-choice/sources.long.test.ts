/**
 * Questions about documents, tables and logs on a real node, before and after the skills of `catalogue.ts` have joined.
 * A scripted LLM answers from its sources. `INTENT_EMBEDDER=auto` uses the embedding model.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import * as z from 'zod';
import { countTokens } from '../../../apps/llm/agent/prompt.ts';
import { ask, composeAnswer, createAgentKey, type Model, startAgents } from '../../../client.ts';
import { sentenceModels } from '../../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { answerFromSources } from '../../web/company-model.ts';
import { startOwner } from '../documents/owners.ts';
import { defineCatalogue, readCatalogue } from './catalogue.ts';
import { createScript, startLead } from './scripted-lead.ts';

const { INTENT_DATA: data, INTENT_EMBEDDER } = process.env;
const casesForm = z.array(z.object({ ask: z.string(), answers: z.array(z.coerce.string()).default([]) }));
const logQuestions = [
  'Why could a customer not pay for a large basket?',
  'Why does the shop return errors?',
  'Why does checkout keep failing with a timeout?',
  'How many requests failed with status 500?',
  'Which customers are from Ghana?',
  'List the tickets about checkout, and count the failed payments.',
];

test.runIf(data !== undefined)(
  'skills that make no offer change neither the answers from sources, nor their cost',
  async () => {
    const home = process.env.AMPMESH_HOME!;
    const mesh = nodesInProcess(
      INTENT_EMBEDDER === 'auto'
        ? { embedder: 'auto', embedderModelsFolder: await fetchModelFiles(sentenceModels.auto, { home }) }
        : { embedder: 'builtin' },
    );
    onTestFinished(mesh.stop);
    const node = await mesh.start();
    const nodes = [{ url: node.agentUrl, token: node.agentToken }];

    execFileSync(process.execPath, [fromRoot('examples/shop/write-data.mjs')], { cwd: mesh.folder });
    const company = ['people', 'legal', 'finance', 'operations'].map(
      (name) => [name, fromRoot(`examples/company/${name}`)] as const,
    );
    for (const [name, folder] of [...company, ['shop', join(mesh.folder, 'shop')] as const]) {
      const owner = await startOwner(await mesh.attach(0, name), join(mesh.folder, 'agents', name), {
        folder,
      });
      onTestFinished(owner.stop);
    }

    let tokenCount = 0;
    let listedCount = 0;
    const call: Model = async ({ system, prompt, tools = [], turns = [] }) => {
      const offered = tools.map(({ name, description, input }) => ({ name, description, input }));
      tokenCount += countTokens(JSON.stringify([system, prompt, offered, turns]));
      listedCount += Number(prompt.includes('tools that may fit'));

      const results = turns.flatMap((turn) => turn.results);
      const shown = { system, text: prompt, tools: tools.map(({ name }) => name), results };
      const { text, tool } = answerFromSources(shown as Parameters<typeof answerFromSources>[0]);
      return {
        text,
        tokenCount: 0,
        ...(tool && { calls: [{ id: 'c', name: tool.name, input: JSON.parse(tool.arguments) }] }),
      };
    };
    onTestFinished((await startLead(nodes, createScript(), { model: { call } })).stop);

    const asker = await mesh.attach(0, 'asker');
    const cases = casesForm.parse(parse(readFileSync(fromRoot('examples/company/cases.yaml'), 'utf8')));

    async function measure(label: string, all: typeof cases) {
      tokenCount = 0;
      listedCount = 0;
      const results = [];
      for (const { ask: query, answers } of all) {
        const result = await ask(asker, { query, quietMs: 0, offerWindowMs: 1_500 });
        const { outcome, body } = composeAnswer(result);
        const isOffered = result.offers.some(({ name }) => name.startsWith('agent-'));
        results.push({
          query,
          outcome,
          body,
          isOffered,
          isRight: answers.some((answer) => body.includes(answer)),
        });
      }
      const rightCount = results.filter(({ isRight }) => isRight).length;
      console.log(label, JSON.stringify({ questions: all.length, rightCount, tokenCount, listedCount }));
      return { results, rightCount, tokenCount };
    }

    const measureAll = async (label: string) => [
      await measure(`${label}, documents and tables`, cases),
      await measure(
        `${label}, logs`,
        logQuestions.map((query) => ({ ask: query, answers: [] })),
      ),
    ];

    // Earlier questions can change what a search finds, so both measurements follow a pass over all of them.
    await measureAll('first pass');
    const before = await measureAll('without skills');
    const { skills } = readCatalogue(data!, 'dev2', 640, 100);
    const connect = async () => ({ nodes, key: await createAgentKey() });
    const started = await startAgents(
      defineCatalogue(skills, 61, () => undefined),
      { connect, stateKey: await createAgentKey() },
    );
    onTestFinished(async () => void (await Promise.all(started.map((agent) => agent.stop()))));
    const after = await measureAll('with skills');

    for (const [at, { results, tokenCount: count }] of after.entries()) {
      const changed = results.filter(
        (result, place) =>
          result.outcome !== before[at]!.results[place]!.outcome ||
          result.body !== before[at]!.results[place]!.body,
      );
      console.log(`${changed.length} answers differ.`, changed);
      // A text skill that offers for a question can take it from the sources.
      expect.soft(changed.filter(({ isOffered }) => !isOffered)).toEqual([]);
      expect.soft(count / before[at]!.tokenCount).toBeLessThanOrEqual(1.1);
    }
  },
);
