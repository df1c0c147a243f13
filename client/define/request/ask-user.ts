/** `self.askUser`: asks the nearest caller that takes questions. */
import * as z from 'zod';
import { type ListenerAddress, questionMark } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type Agent, makeId, within } from '../../connection/index.ts';
import { askUp } from '../../request/index.ts';
import { signalIn } from '../../scope/index.ts';
import { checkOptions, milliseconds } from '../agent/options.ts';
import { type HandlerRequest, readScope, type Scope } from '../handlers/handler-scope.ts';
import { waitIn } from '../handlers/wait-in.ts';
import type { Journal } from '../journal/journal.ts';
import { askDurably } from '../journal/waits.ts';
import { deriveId } from '../keyed/texts.ts';
import { llmShape } from '../llm/open-llm.ts';
import { parse, toJsonSchema } from '../skills/schema.ts';
import { type RequestReader, readRequest } from './read-request.ts';
import type { AskUserInit, RequestOptions } from './types.ts';

interface Asker extends RequestReader {
  readonly agent: Agent;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
  /** The script of a test, for questions that no caller takes. */
  readonly onQuestion?: RequestOptions['onQuestion'] | undefined;
}

interface Asked {
  readonly text: string;
  readonly schema: Record<string, unknown> | undefined;
  readonly refusal: string | undefined;
}

export const askUserShape = {
  question: z.string().min(1).max(8_000),
  schema: llmShape.schema,
  timeoutMs: milliseconds.optional(),
};

const triesMax = 3;
const anyText = z.string();

export async function askUser(asker: Asker, text: string, init: AskUserInit = {}): Promise<unknown> {
  checkOptions('askUser', { question: text, ...init }, askUserShape);
  const { schema = anyText, timeoutMs } = init;

  const ask = findListener(asker, timeoutMs);
  if (ask === undefined) return undefined;

  let refusal: string | undefined;
  for (let count = 1; ; count++) {
    const answer = await ask({ text, schema: toJsonSchema(schema), refusal });
    if (answer === undefined) return undefined;

    try {
      return await parse('The answer', schema, answer);
    } catch (error) {
      if (count === triesMax || !(error instanceof AmpError)) throw error;
      refusal = error.what;
    }
  }
}

function findListener(asker: Asker, timeoutMs: number | undefined): ((asked: Asked) => unknown) | undefined {
  const { agent, onQuestion } = asker;
  const scope = readScope(asker.scope);
  const request = readRequest(asker);
  const { listener, lostAt } = request?.origin ?? {};
  if (scope && request && listener?.takesQuestions) {
    return (asked) => askOnce({ asker, scope, request, listener, timeoutMs }, asked);
  }

  if (onQuestion !== undefined) {
    const answer = async (asked: Asked) =>
      onQuestion({ id: makeId(), from: agent.name, ...asked, signal: signalIn(scope, asker.signal) });
    return (asked) =>
      record(scope, asked, () => waitIn(scope, 'person', () => within(answer(asked), timeoutMs ?? Infinity)));
  }

  const why = lostAt
    ? `${lostAt} has no client library, and passes no question on`
    : 'no caller has `onQuestion`';
  asker.hint(`\`askUser\` of ${agent.name} returns \`undefined\`, because ${why}.`);
  return undefined;
}

interface AskTerms {
  readonly asker: Asker;
  readonly scope: Scope;
  readonly request: HandlerRequest;
  readonly listener: ListenerAddress;
  readonly timeoutMs: number | undefined;
}

function askOnce(terms: AskTerms, asked: Asked): Promise<unknown> {
  const { scope, request, listener } = terms;
  if (listener.readsStored && scope.journal?.writer.isDurable) return askStored(terms, scope.journal, asked);
  return record(scope, asked, (stepId) => askLive(terms, stepId ?? identify(request, asked), asked));
}

/** A durable run records the answer. */
async function record(scope: Scope | undefined, asked: Asked, ask: (stepId?: string) => Promise<unknown>) {
  if (scope?.journal === undefined) return ask();

  const request = {
    parent: scope.step,
    name: 'question',
    input: asked,
    note: { kind: 'approval', name: asked.text },
  };
  const recorded = await scope.journal.run(request, async (step) => ({ answer: await ask(step.id) }));
  return recorded.answer;
}

async function askLive({ asker, scope, request, listener, timeoutMs }: AskTerms, id: string, asked: Asked) {
  // The user reads what leads up to the question first.
  await request.reporter?.flush();

  const { agent } = asker;
  const late = new AbortController();
  const timer = timeoutMs && setTimeout(() => late.abort(), timeoutMs);
  const signal = signalIn(scope, asker.signal, late.signal);

  try {
    return await waitIn(scope, 'person', () =>
      askUp(agent, listener, { id, from: agent.name, ...asked }, signal, scope.journal !== undefined),
    );
  } catch (error) {
    if (late.signal.aborted && error === late.signal.reason) return undefined;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

/** The keepers hold the question as an approval with a mark, and the run is suspended. */
async function askStored({ scope, listener, timeoutMs }: AskTerms, journal: Journal, asked: Asked) {
  const { text: question, ...form } = asked;
  const opinions = { [questionMark]: JSON.stringify({ listener: listener.id, ...form }) };

  journal.idle.release();
  const { verdict, reason } = await askDurably(
    journal,
    scope.step,
    { question, opinions, timeoutMs },
    { scope },
  );
  return verdict === 'approve' && reason !== undefined ? (JSON.parse(reason) ?? undefined) : undefined;
}

/** Another attempt at the same part gets the same answers. Equal questions of other work do not. */
function identify({ asker }: HandlerRequest, asked: Asked): string {
  const content = JSON.stringify(asked);
  const count = (asker.counts.get(content) ?? 0) + 1;
  asker.counts.set(content, count);
  return deriveId(asker.id, content, count);
}
