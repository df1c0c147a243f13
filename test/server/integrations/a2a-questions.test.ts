/** A2A tasks whose agent returns a question as its result. */
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { serveWork } from '../../../client.ts';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';

const { mesh } = useIntegrationMesh();
const urlOf = (path: string) => new URL(path, mesh.nodes[0]!.httpUrl);
const headers = () => ({
  authorization: `Bearer ${mesh.nodes[0]!.agentToken}`,
  'content-type': 'application/json',
});

async function send(to: string, parts: object[], taskId?: string) {
  const body = JSON.stringify({ message: { messageId: 'm', role: 'ROLE_USER', parts, taskId } });
  const response = await fetch(urlOf(`/a2a/agents/${to}/message:send`), {
    method: 'POST',
    headers: headers(),
    body,
  });
  return JSON.parse(await response.text()).task;
}

beforeAll(async () => void (await mesh.startSome(1)));

test('each question of an assistant pauses the task, and the reply continues it', async () => {
  const client = new Client({ name: 'assistant', version: '1' });
  await client.connect(
    new StreamableHTTPClientTransport(urlOf('/mcp?name=anna'), { requestInit: { headers: headers() } }),
  );
  onTestFinished(() => client.close());
  const call = async (name: string, given: Record<string, unknown>) =>
    JSON.stringify((await client.callTool({ name, arguments: given })).content);
  await call('announce', { can: ['Books leave'] });
  async function exchange(text: string, reply: object, taskId?: string) {
    const sent = send('anna', [{ text }], taskId);
    let inbox = '';
    while (!inbox.includes(text)) inbox = await call('read_inbox', { wait: 5 });
    await call('send_message', { reply_to: /[\da-f]{8}-[\da-f-]{27}/.exec(inbox)![0], ...reply });
    return { inbox, ...(await sent) };
  }
  const { id, status } = await exchange('Book my leave', { text: 'Which month?', status: 'question' });
  expect(status).toMatchObject({
    state: 'TASK_STATE_INPUT_REQUIRED',
    message: { parts: [{ text: 'Which month?' }] },
  });
  const second = await exchange('In May', { text: 'How long?', status: 'question' }, id);
  expect(second.status.state).toBe('TASK_STATE_INPUT_REQUIRED');
  expect(await exchange('One week', { text: 'Booked.' }, id)).toMatchObject({
    id,
    inbox: expect.stringMatching(/Book my leave.*Which month.*In May.*How long.*One week/),
    status: { state: 'TASK_STATE_COMPLETED' },
    artifacts: [{ parts: [{ text: 'Booked.' }] }],
  });
});

test('a worker gets the earlier files with the reply, and a result with an empty patch is no question', async () => {
  const unchanged = { markdown: 'No file was changed.', base: 'abc', patch: '', needsInput: true };
  const coder = await mesh.attach(0, 'coder', [{ text: 'Writes code' }]);
  const files: unknown[] = [];
  coder.on(
    'message',
    (message) => void (message.type === 'award' && files.push(message.attachments?.[0]?.name)),
  );
  serveWork(coder, {
    work: async ({ content }) =>
      content === 'Fix it' ? { markdown: 'Where?', needsInput: true } : unchanged,
  });
  const { id } = await send('coder', [{ text: 'Fix it' }, { raw: btoa('x'), filename: 'log.txt' }]);
  expect(await send('coder', [{ text: 'Nowhere' }], id)).toMatchObject({
    status: { state: 'TASK_STATE_COMPLETED' },
    artifacts: [{ parts: [{ data: unchanged }] }],
  });
  expect(files).toEqual(['log.txt', 'log.txt']);
});
