/** The scripted model's replies to workflow tasks, each in the requested format. */
interface FlowRequest {
  readonly task: string;
  readonly answer?: string;
  readonly given: {
    readonly work?: string;
    readonly changes?: string[];
    readonly said?: unknown[];
    readonly agents?: string[];
  };
}

/** `undefined` for any other request. `insisted` are the words that it wants in each text. */
export function answerFlowTask(
  request: string,
  insisted: readonly string[],
  longWork: string,
): string | undefined {
  if (!/^\{.*"given":\{.*\}$/s.test(request)) return undefined;
  const { task, given, answer = '' } = JSON.parse(request) as FlowRequest;
  const names = /(?:one|each) of:? (.*?)(?:\.$|\. | who |;|, write)/.exec(answer)?.[1]?.split(', ') ?? [];
  const work = longWork || String(given.work);
  const missing = insisted.find((word) => !work.toLowerCase().includes(word));
  if (answer.startsWith('ACCEPT')) {
    return missing === undefined ? 'ACCEPT' : `CHANGE: It says nothing about ${missing}.`;
  }
  if (given.changes !== undefined) return `${work}\nTaken care of: ${given.changes.join(' ')}`;
  if (answer.includes('Exactly one of')) {
    return names.find((name) => insisted.includes(name.toLowerCase())) ?? names[0];
  }
  if (answer.startsWith('You lead')) {
    return names.map((name) => `- **${name}**: your part of "${task}"`).join('\n');
  }
  if (answer.startsWith('You moderate')) {
    return given.said?.length ? 'DONE: So be it.' : `${names[0]}: What do you think?`;
  }
  if (answer.startsWith('How much')) return '5';
  if (answer.startsWith('Only JSON')) return '{"gaps":[]}';
  if (answer.includes('AGREE') && given.said?.length !== 0 && given.said?.length !== 1) return 'AGREE';
  if (given.agents !== undefined) {
    return JSON.stringify({ steps: { work: { ask: '{{goal}}', who: given.agents[0] } } });
  }
  // It hands on to the next member whom the task names.
  const after = task.indexOf(/as (\S+)\./.exec(answer)?.[1] ?? '');
  const next = names.find((name) => task.indexOf(name) > after);
  if (answer.includes('HANDOFF') && next !== undefined) return `HANDOFF ${next}: It is about ${next}.`;
  return `${answer.includes('DONE:') ? 'DONE: ' : ''}The request: ${task}\nGiven: ${Object.keys(given).join(', ')}`;
}
