/** The page's script. AG-UI's own client keeps the conversation, and checks the stream. */
import { type AgentSubscriber, HttpAgent, type Interrupt, type ResumeEntry } from '@ag-ui/client';

const log = document.querySelector('ol')!;
const form = document.querySelector('form')!;
const input = document.querySelector('input')!;
const send = document.querySelector<HTMLButtonElement>('#send')!;
const stop = document.querySelector<HTMLButtonElement>('#stop')!;

const user = new URLSearchParams(location.search).get('user') ?? 'ada';
// biome-ignore lint/suspicious/noDocumentCookie: the example has no login
document.cookie = `user=${encodeURIComponent(user)}`;
document.querySelector('#user')!.textContent = user;

const agent = new HttpAgent({ url: '/chat' });
const names = new Map<string | undefined, string>([[undefined, 'desk']]);
const lines = new Map<string, HTMLElement>();
let questions: Interrupt[] = [];
let answers: ResumeEntry[] = [];
let messageId = '';

function show(kind: string, who: string | undefined, text: string, id: string = crypto.randomUUID()): void {
  if (!lines.has(id)) {
    const line = Object.assign(document.createElement('li'), { className: kind });
    line.append(Object.assign(document.createElement('b'), { textContent: who }), ' ');
    lines.set(id, log.appendChild(line));
  }
  lines.get(id)!.append(text);
  form.scrollIntoView();
}

const subscriber: AgentSubscriber = {
  onSubagentStartedEvent: ({ event }) => void names.set(event.subagentRunId, event.name),
  onTextMessageContentEvent: ({ event: { subagentRunId: id, delta, messageId } }) =>
    show(id ? 'nested' : 'answer', names.get(id), delta, messageId),
  onTextMessageEndEvent: ({ event }) => void (event.metadata?.isVoid && lines.get(event.messageId)?.remove()),
  onToolCallStartEvent: ({ event }) =>
    show('nested', names.get(event.subagentRunId), `calls ${event.toolCallName}`),
  onRunErrorEvent: ({ event }) => show('error', 'desk', event.message),
  onRunFinishedEvent({ event: { outcome } }) {
    if (outcome?.type === 'interrupt') questions = outcome.interrupts;
    if (outcome?.type === 'cancelled') show('error', 'desk', 'Stopped.');
  },
};

function update(isRunning: boolean): void {
  const question = questions[answers.length];
  if (question && !isRunning) {
    if (question.metadata?.refusal) show('error', 'desk', question.metadata.refusal);
    show('question', question.metadata?.from, question.message ?? '');
  }
  send.disabled = isRunning;
  stop.disabled = !isRunning && question === undefined;
}

/** A question may want a number, a boolean or other JSON. If the text is none, the asker says so and asks again. */
function readAnswer({ responseSchema }: Interrupt, text: string): unknown {
  if (responseSchema?.type === 'string') return text;
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

async function run(): Promise<void> {
  // The client demands an entry for each open interrupt, also after a stop or an error.
  const resume = agent.pendingInterrupts.map(
    ({ id }): ResumeEntry =>
      answers.find((answer) => answer.interruptId === id) ?? { interruptId: id, status: 'cancelled' },
  );
  questions = [];
  answers = [];
  update(true);
  await agent.runAgent({ resume }, subscriber).catch((error: Error) => show('error', 'desk', error.message));
  update(false);
}

form.onsubmit = async (event) => {
  event.preventDefault();
  const content = input.value;
  const question = questions[answers.length];
  input.value = '';
  show('own', user, content);

  if (question) {
    answers.push({ interruptId: question.id, status: 'resolved', payload: readAnswer(question, content) });
  } else {
    messageId = crypto.randomUUID();
    agent.addMessage({ id: messageId, role: 'user', content });
  }
  if (answers.length < questions.length) update(false);
  else await run();
};

stop.onclick = async () => {
  await fetch(`/chat?${new URLSearchParams({ thread: agent.threadId, message: messageId })}`, {
    method: 'DELETE',
  });
  if (questions.length > 0) await run();
};
