/** `ask` over documents and attachments, on a real node. The LLMs are scripted. */

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { notFound } from '../../../apps/documents/client/index.ts';
import { mediaTypeOfName } from '../../../apps/documents/files/attachments.ts';
import { createPassageExpert } from '../../../apps/launch/folder/passage-expert.ts';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import { openModel } from '../../../apps/llm/providers/open-model.ts';
import { attachmentReader } from '../../../apps/sources/attachment-reader.ts';
import type { Knowledge } from '../../../apps/sources/folder/serve-folder.ts';
import { readAttachFlag } from '../../../cli/ask/attach.ts';
import {
  type Agent,
  ask,
  composeAnswer,
  connectAgent,
  createAgentKey,
  type ModelAgentInit,
  requestTask,
  runExpert,
  serveModel,
} from '../../../client.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { startOwner, writeFiles } from './owners.ts';
import { writePdf } from './sample-files.ts';

const { mesh, serve } = useIntegrationMesh();
const notice = 'Acme may cancel the supply contract with ninety days of written notice.';
const question = 'When may Acme cancel the supply contract?';
const contract = { 'acme.pdf': writePdf(['This page lists the parties of the agreement.', notice]) };
let asker: Agent;
let count = 0;

beforeAll(async () => {
  asker = await mesh.attach(await mesh.start(), 'asker');
});

async function connect(name: string, can?: string): Promise<Agent> {
  const nodes = [{ url: mesh.nodes[0]!.agentUrl, token: mesh.nodes[0]!.agentToken }];
  const capabilities = can === undefined ? [] : [{ text: can }];
  const agent = await connectAgent({ nodes, name, key: await createAgentKey(), capabilities, threshold: 0 });
  onTestFinished(() => agent.close());
  return agent;
}

async function share(
  agent: Agent,
  files: Record<string, string | Buffer>,
  knowledge: Partial<Knowledge> = {},
) {
  const home = join(mesh.folder, `owner-${count++}`);
  const owner = await startOwner(agent, home, {
    folder: writeFiles(join(home, 'files'), files),
    ...knowledge,
  });
  onTestFinished(owner.stop);
  return owner.source;
}

/** Returns the requests for text. Asked for a plan, the model chooses to answer alone. */
function think(agent: Agent, reply: (request: ModelRequest) => string, init: Partial<ModelAgentInit> = {}) {
  const requests: ModelRequest[] = [];
  const call = async (request: ModelRequest) => {
    if (request.schema !== undefined) return { text: '{"plan":{"action":"answer"}}', tokenCount: 1 };
    requests.push(request);
    request.onText?.(reply(request));
    return { text: reply(request), tokenCount: 1 };
  };
  const models = [{ name: 'scripted', call }];
  onTestFinished(
    serveModel(agent, { can: 'Helps', models, attachmentReader, onNote: () => undefined, ...init }),
  );
  return requests;
}

const put = (name: string, content: string | Buffer) =>
  asker.blobs.put(name, mediaTypeOfName(name), Buffer.from(content));

async function answerTo(query: string, attached: Record<string, string | Buffer> = {}) {
  const files = await Promise.all(Object.entries(attached).map(([name, content]) => put(name, content)));
  const result = await ask(asker, { query, files, firstOfferMs: 20_000 });
  return { ...result, ...composeAnswer(result) };
}

test('without an LLM the cited passage is the answer; with one, a false quotation is flagged', async () => {
  const owner = await connect('legal');
  onTestFinished(runExpert(owner, createPassageExpert(owner, await share(owner, contract))));
  expect((await answerTo(question)).text).toBe(`> ${notice}\n\nSource: legal: acme.pdf, page 2`);

  const requests = think(
    await connect('clerk', 'Helps'),
    () => 'With "ninety days of written notice", or "at any time without cause".',
  );
  const { text, isCacheable } = await answerTo(`${question} Quote it.`);
  expect(requests[0]!.prompt).toMatch(new RegExp(`^\`{3} .*acme.pdf, page 2\n${notice}\n\`{3}`));
  expect(text.split('\n\n').slice(1)).toEqual([
    'Sources: [1] legal: acme.pdf, page 2',
    'Read 1 of 2 passages of acme.pdf. Other files were only searched.',
    'Not a quotation from the sources: “at any time without cause”',
  ]);
  expect(isCacheable).toBe(false);
  expect((await answerTo('Who painted the Mona Lisa?')).text).toContain(notFound);
});

test('a question in two steps gets both passages, from two owners, in one LLM call', async () => {
  await share(await connect('plant'), { 'pumps.md': 'The pump P-40 is made by Douro Works.' });
  const firms = { 'douro-works.md': 'The firm has its offices in the city of Porto.' };
  await share(await connect('buying'), firms);
  const requests = think(await connect('reader', 'Helps'), () => 'Porto.');
  const { text } = await answerTo(
    'The pump P-40 is made in which city? Answer in one short sentence, please.',
  );
  expect(requests.map(({ prompt }) => prompt)).toEqual([expect.stringMatching(/Douro Works.*Porto/s)]);
  expect(text).toMatch(/plant: pumps.md.*buying: douro-works.md/);
});

test('when the model fails, the answer is incomplete and shows the passages', async () => {
  await share(await connect('legal'), contract);
  think(await connect('broken', 'Helps'), () => {
    throw new AmpError('AMP-1507', 'The model server is down.', { isFinal: true });
  });
  const { text, end, open } = await answerTo(question);
  expect(end).toBe('incomplete');
  expect(text).toContain(`> ${notice}\n\nSource: legal: acme.pdf, page 2`);
  expect(open.join()).toContain('The model server is down.');
});

test.for([
  ['windows-1252', 'Die Rechnung für grünen Tee beträgt 7 €, zahlbar nächste Woche.'],
  ['windows-1251', 'Сумма счёта составляет семьсот рублей, оплата на следующей неделе.'],
  ['shift_jis', '請求書の合計は七百円です。来週までにお支払いください。'],
] as const)('an attachment saved as %s reaches the model unchanged', async ([encoding, memo]) => {
  const requests = think(await connect(`reads-${encoding}`, 'Helps'), () => 'Seven.');
  await answerTo('What is the total?', {
    'memo.txt': execFileSync('iconv', ['-f', 'utf-8', '-t', encoding], { input: memo }),
  });
  expect(requests[0]!.prompt).toContain(memo);
});

test('a truncated answer makes the job incomplete', async () => {
  const call = async () => ({ text: 'The first half', tokenCount: 1, isCutOff: true });
  onTestFinished(
    serveModel(await connect('terse', 'Helps'), { can: 'Helps', models: [{ name: 'short', call }] }),
  );
  const { end, open } = await answerTo('Tell a long story');
  expect([end, open.join()]).toEqual(['incomplete', expect.stringContaining('length limit')]);
});

test('an attachment is cited beside shared passages, and an unreadable one is not answered from them', async () => {
  await share(await connect('legal'), contract);
  const requests = think(await connect('reader', 'Helps'), () => 'Ninety days.');
  expect((await answerTo(question, { 'scan.pdf': writePdf([undefined]) })).end).toBe('incomplete');
  expect(requests).toEqual([]);
  const { text } = await answerTo(question, { 'memo.txt': 'Acme asked about the notice period.' });
  expect(text).toMatch(/Sources: .*acme.pdf.*attached: .*memo.txt/);
});

test('a follow-up on another topic gets the passage for that topic', async () => {
  const mileage = 'Driving your own car is reimbursed at 42 cents per kilometre.';
  await share(await connect('travel'), { ...contract, 'mileage.md': mileage });
  const requests = think(await connect('helper', 'Helps'), () => '42 cents.');
  const conversation = [
    { role: 'user', text: `${question} How many days of written notice does Acme have to give?` },
    { role: 'assistant', text: 'Ninety days.' },
  ] as const;
  await ask(asker, { query: 'And driving my own car?', conversation });
  expect(requests.at(-1)!.prompt).toContain(mileage);
});

test('an owner says without an LLM call that nothing was found, and uses its documents in a direct task', async () => {
  const owner = await connect('legal', 'Explains our agreements');
  const requests = think(owner, () => 'Ninety days.', { documents: await share(owner, contract) });
  const { text, end } = await answerTo('Who painted the Mona Lisa?');
  expect([text.split('\n')[0], end === 'complete', requests]).toEqual([notFound, false, []]);
  await requestTask(asker, owner.did, question);
  expect(requests[0]!.prompt).toContain(notice);
});

test('an owner that shares answers only sends no passage, even if its model repeats the prompt', async () => {
  const sent = vi.spyOn(WebSocket.prototype, 'send');
  onTestFinished(() => sent.mockRestore());
  const owner = await connect('legal', 'Explains our agreements');
  const documents = await share(owner, contract, { share: 'answers' });
  const requests = think(owner, ({ prompt }) => `90 days. ${prompt}`, { documents });
  expect((await answerTo(question)).text).toMatch(/^90 days.*\[passage withheld\].*legal: acme.pdf, page 2/s);
  await requestTask(asker, owner.did, question);
  expect(requests.map(({ prompt }) => prompt.includes(notice))).toEqual([true, true]);
  expect(sent.mock.calls.join('\n')).not.toMatch(/ninety|written notice/);
});

test('a fact on the last of 200 pages is found, and the unreadable files are named', async () => {
  const filler = (page: number) =>
    `Section ${page} describes routine maintenance of the pumps and valves. `.repeat(20);
  const manual = writePdf([...Array.from({ length: 199 }, (_, at) => filler(at + 1)), notice]);
  const reader = await connect('reader', 'Helps');
  const requests = think(reader, () => 'Ninety days.');
  const { text, end, open } = await answerTo(question, {
    'manual.pdf': manual,
    'scan.pdf': writePdf([undefined]),
  });
  expect(requests.map(({ prompt }) => prompt.includes(notice))).toEqual([true]);
  expect(text).toMatch(/manual.pdf, page 200\n\n.*only the passages/);
  expect([end === 'complete', open.join()]).toEqual([false, expect.stringMatching(/scan.pdf.*OCR/)]);

  await requestTask(asker, reader.did, question, { attachments: [await put('manual.pdf', manual)] });
  expect(requests[1]!.prompt).toContain(notice);
});

test('a long attachment without a matching passage is read whole, in sections that name their pages', async () => {
  const pages = Array.from(
    { length: 30 },
    (_, at) => `Marker${at + 1}x opens this page. ${'The pumps need oil. '.repeat(70)}`,
  );
  const requests = think(await connect('reader', 'Helps'), () => 'About pumps.');
  const { text, end } = await answerTo('Summarise', { 'manual.pdf': writePdf(pages) });
  expect(new Set(requests.flatMap(({ prompt }) => prompt.match(/Marker\d+x/g) ?? [])).size).toBe(30);
  expect([end, text]).toEqual(['complete', expect.stringMatching(/manual.pdf, pages 1 to \d+;.* to 30/)]);
});

test('an answer names the parts of its file that were not read', async () => {
  await share(await connect('legal'), { 'acme.pdf': writePdf([notice, undefined]) });
  think(await connect('clerk', 'Helps'), () => 'With ninety days of written notice.');
  expect((await answerTo(`${question} Be brief.`)).text).toMatch(
    /acme.pdf has content that was not read: scanned.* page 2/,
  );
});

test('an image reaches the model that accepts images, in the OpenAI format', async () => {
  const bodies: unknown[] = [];
  const url = await serve(async (request, response) => {
    if (!request.url!.endsWith('/chat/completions')) return void response.writeHead(404).end();
    bodies.push(await json(request));
    const chunk = { choices: [{ index: 0, delta: { content: 'A cat.' }, finish_reason: 'stop' }] };
    response
      .setHeader('content-type', 'text/event-stream')
      .end(`data: ${JSON.stringify(chunk)}\n\ndata: [DONE]\n\n`);
  });
  const blind = think(await connect('blind', 'Describes pictures'), () => 'A guess.');
  const image = { 'cat.png': Buffer.from('\x89PNG\r\n\x1a\nnot decoded', 'latin1') };
  const ocr = vi.spyOn(attachmentReader, 'hasOcr').mockReturnValue(false);
  onTestFinished(() => ocr.mockRestore());
  await expect(answerTo('Describe the picture', image)).rejects.toMatchObject({ code: 'AMP-1406' });
  // An agent with OCR tries, but leaves the image to one that sees it.
  ocr.mockReturnValue(true);
  expect((await answerTo('Describe that picture', image)).text).toContain(
    'None of the attached files could be read.',
  );

  const call = await openModel({ url: `${url}/v1`, name: 'vision', window: 8_192, silence: 60 }, undefined);
  think(await connect('seeing', 'Describes pictures'), () => '', {
    models: [{ name: 'vision', call, images: true }],
  });
  expect([(await answerTo('Describe this picture', image)).text, blind]).toEqual(['A cat.', []]);
  expect(JSON.stringify(bodies.at(-1))).toContain(
    `"image_url":{"url":"data:image/png;base64,${image['cat.png'].toString('base64')}"`,
  );
});

test('with `search` a model gets cited passages through its tool', async () => {
  await share(await connect('legal'), contract);
  const agent = await connect('researcher', 'Researches');
  const call = async ({ turns = [] }: ModelRequest) => ({
    text: turns[0]?.results[0] ?? '',
    tokenCount: 1,
    calls: turns.length > 0 ? [] : [{ id: '1', name: 'search_documents', input: { query: question } }],
  });
  think(agent, () => '', { search: true, models: [{ name: 'scripted', call }] });
  expect((await requestTask(asker, agent.did, 'Look it up')).content).toMatch(
    /legal: acme.pdf, page 2.*ninety days/s,
  );
});

test('an attached folder stands for its visible files, up to the limit', async () => {
  const folder = writeFiles(join(mesh.folder, 'folder'), {
    'a.md': 'a',
    'sub/a.md': 'b',
    'empty.py': '',
    '.env': 'c',
  });
  expect((await readAttachFlag([folder])).map(({ name }) => name)).toEqual(['folder-a.md', 'sub-a.md']);
  writeFiles(folder, Object.fromEntries(Array.from({ length: 63 }, (_, at) => [`${at}.txt`, 'x'])));
  await expect(readAttachFlag([folder])).rejects.toThrow(expect.objectContaining({ code: 'AMP-1502' }));
});
