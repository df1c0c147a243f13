/** `ampmesh call SKILL`: calls a skill by its name, with a key if it has state. */
import { text as readText } from 'node:stream/consumers';
import { encodeValue, makeTraceId, parseFrame } from '../../client/calls/index.ts';
import { connectAgent, createAgentKey } from '../../client/connection/index.ts';
import {
  type CallInit,
  openUntypedCaller,
  timeoutMsDefault,
  type Waiting,
} from '../../client/define/index.ts';
import { followAddress } from '../../node/local/local-nodes.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { parseEnvironment, qualify } from '../../protocol/identity/environment.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { readSpanMs } from '../jobs/as-person.ts';
import { openTerminalQuestions } from '../terminal/ask-in-terminal.ts';
import { block, json, note, print } from '../terminal/screen.ts';

export interface SkillFlags
  extends NodeChoice,
    Readonly<
      Partial<Record<'key' | 'delay' | 'timeout' | 'idempotencyKey' | 'environment' | 'user', string>>
    > {
  readonly agent?: string;
  readonly answer?: readonly string[];
  readonly detach?: boolean;
  readonly showTexts?: boolean;
}

/** @param id `SKILL` or `AGENT/SKILL` */
export async function callSkill(
  id: string,
  text: string | undefined,
  flags: SkillFlags,
  signal: AbortSignal,
): Promise<void> {
  const [name = '', worker = flags.agent] = id.split('/').reverse();
  const [workerName, workerEnvironment] = worker?.split('~') ?? [];
  const given = {
    key: flags.key,
    to: flags.key === undefined ? workerName : undefined,
    idempotencyKey: flags.idempotencyKey,
    user: flags.user,
    showTexts: flags.showTexts,
    onQuestion: flags.detach ? undefined : openTerminalQuestions(flags.answer),
    delayMs: readSpanMs('--delay', flags.delay),
    timeoutMs: readSpanMs('--timeout', flags.timeout),
  };
  const init: CallInit = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));

  async function show(field: string, given: unknown): Promise<void> {
    const { value } = await encodeValue('The output', given);
    if (flags.json === true) print(json({ [field]: value }));
    else print(typeof value === 'string' ? block(value) : json(value));
  }

  function onRestart(): void {
    if (flags.json === true) print(json({ restart: true }));
    else note('The stream starts again. Discard the items above.');
  }

  const agent = await connectAgent({
    nodes: findNodes(flags, 'agent').map(followAddress),
    name: qualify('agent', 'asker', parseEnvironment(flags.environment ?? workerEnvironment)),
    key: await createAgentKey(),
    transient: true,
  });

  let task: string | undefined;
  try {
    const caller = openUntypedCaller(agent, { hint: note, sharedKey: await openPersonKey(), signal });
    const skill = await caller.find(name, undefined, init.timeoutMs ?? timeoutMsDefault);
    const isSubmitted = flags.detach === true;
    const onItem = skill.stream && !isSubmitted ? (item: unknown) => show('item', item) : undefined;
    const onAccepted = (stored: string) => {
      task = stored;
    };

    const hasSchema = skill.schemas.input !== undefined;
    const input = readInput(text === '-' ? await readText(process.stdin) : text, hasSchema);
    if (!hasSchema && /^\s*\{\s*"text"\s*:/.test(text ?? '')) {
      note(
        `${name} takes plain text, so it gets this JSON as it is. To send only the text, leave out the JSON.`,
      );
    }
    const traceId = flags.showTexts ? makeTraceId() : undefined;
    if (traceId !== undefined) note(`The trace id is ${traceId}.`);
    const extras = { traceId, isSubmitted, onItem, onAccepted, isDetached: true };
    const output = await caller.call(skill, input, { ...init, signal, onRestart, onWaiting }, extras);
    if (onItem === undefined) await show(isSubmitted ? 'id' : 'output', output);
  } catch (error) {
    const isNodeLost = isErrorNamed(error, 'no-node');
    if (isNodeLost && task) {
      note(`The call is stored, and can still finish. To cancel it: ampmesh run cancel ${task}`);
    }
    throw error;
  } finally {
    if (signal.aborted && task) note(`The call continues. To cancel it: ampmesh run cancel ${task}`);
    await agent.flush().finally(() => agent.close());
  }
}

function onWaiting({ approvals }: Waiting): void {
  if (approvals.length === 0) note('The call sleeps, or waits for another call.');
  for (const { id, question } of approvals) note(`${question} To decide: ampmesh approvals approve ${id}`);
}

function readInput(text: string | undefined, hasSchema: boolean): unknown {
  try {
    return hasSchema ? parseFrame(text ?? '{}') : (text ?? '');
  } catch (cause) {
    throw new AmpError(
      'AMP-1502',
      `The input must be a JSON object, such as '{"NAME": "value"}'.`,
      {},
      cause,
    );
  }
}
