/**
 * `ampmesh:auto`: chooses the model for a request. `router.ts` then chooses that model's server. The request and the reply
 * pass unchanged, apart from the request's `model` and the reply's added field `ampmesh`.
 */
import { hash, randomBytes } from 'node:crypto';
import { createMessageId } from '../../../protocol/message-id.ts';
import { tallyReplies } from '../../../protocol/selection/index.ts';
import {
  type AutoVariant,
  modelHeaders,
  type RouterSettings,
  toReaderKey,
} from '../../../protocol/shared-models.ts';
import { BoundedCache } from '../../adapters/bounded-cache.ts';
import type { Access } from '../../permissions/index.ts';
import type { LearningService } from '../../runtime/reputation/index.ts';
import type { Caller } from '../callers.ts';
import type { CatalogEntry } from '../catalog.ts';
import { type RequestFields, readOpening } from '../inference-request.ts';
import { type ForwardedReply, toFailure } from '../router.ts';
import { askWhole, costOf, type Forward, type RoutedRequest, type WholeReply } from './ask-model.ts';
import { type Choice, createModelChooser } from './choose-models.ts';
import { createFeedback } from './feedback.ts';
import { isAllowed, listCandidates, type RoutedModel } from './list-candidates.ts';
import {
  addField,
  type Completion,
  endsWithToolResult,
  findFirstMark,
  readCompletion,
  readText,
} from './read-completion.ts';
import type { Savings } from './savings.ts';
import { watchFailures } from './watch-failures.ts';

export interface AutoRouterComponents {
  readonly self: string;
  readonly settings: () => RouterSettings;
  readonly learning: () => LearningService;
  /** The servers that are online and shared with the caller. */
  readonly listServers: (access: Access) => readonly CatalogEntry[];
  readonly forward: Forward;
  readonly savings: Pick<Savings, 'add'>;
  /** Known only to this node. It keeps others from testing a guessed prompt against the digest of a task. */
  readonly secret: string;
  readonly onProblem: (problem: unknown) => void;
}

/** The model whose reply is delivered, and how that was decided. */
interface Outcome {
  readonly model: RoutedModel;
  readonly reply: ForwardedReply;
  readonly confidence: number | undefined;
  readonly others?: readonly WholeReply[];
  readonly vote?: 'decided' | 'tied' | 'incomparable';
}

/** A faulty request would otherwise go to every model. */
const attemptsMax = 4;
/** A rated request goes to at most this many other models, which have this long. */
const [exploredMax, exploreMs] = [7, 600_000];
/** A longer reply is delivered, but only its beginning is read. */
const readBytesMax = 16 * 2 ** 20;
const textCharsMax = 20_000;

const digestOf = (...parts: unknown[]) => hash('sha256', JSON.stringify(parts), 'base64url').slice(0, 22);

export function createAutoRouter(parts: AutoRouterComponents) {
  const { savings } = parts;
  const { forward, isResting } = watchFailures(parts.forward, parts.onProblem);
  const choose = createModelChooser(parts.learning);
  const feedback = createFeedback(parts.learning, parts.onProblem);
  const conversations = new BoundedCache<string, { model?: string }>(60_000);
  const listAllowed = (access: Access) =>
    parts
      .listServers(access)
      .filter((one) => isAllowed(parts.settings().routerModels ?? [], parts.self, one));

  async function route(
    variant: AutoVariant,
    request: RoutedRequest,
    body: Buffer,
    taskName?: string,
  ): Promise<ForwardedReply> {
    const { route: path, fields, caller } = request;
    if (path === '/embeddings')
      return toFailure(
        'Name an embedding model. The vectors of different models cannot be compared.',
        400,
        'AMP-1502',
      );
    const listModels = () =>
      listCandidates(
        listAllowed(caller.access).filter((one) => caller.readers?.includes(toReaderKey(one)) ?? true),
        path,
        body,
        fields,
      );
    const models = listModels();
    if (models.length === 0) return explainLack(caller.access);
    const { routerEvidence, routerExplore = 0 } = parts.settings();
    const usesTopics = routerEvidence === 'topics';
    const turns = fields.messages ?? fields.input;
    const task = digestOf(usesTopics ? '' : parts.secret, taskName ?? describeTask(fields));
    const text = readLatestText(turns ?? fields.prompt).slice(-textCharsMax);
    const conversationOf = (...key: unknown[]) =>
      conversations.get(digestOf(caller.access.hash, key), () => ({}));
    const [opening, mark] = [digestOf(variant, readOpening(fields)), findFirstMark(turns)];
    const stored =
      fields.previous_response_id ?? Object(fields.conversation).id ?? fields.conversation ?? undefined;
    const kept =
      stored !== undefined
        ? conversationOf(stored).model
        : mark === undefined
          ? undefined
          : (conversationOf(opening, mark).model ?? conversationOf(opening).model);
    // Only the model that called a tool can read its own signed reasoning, and only its server has a stored response.
    const isVote = variant === 'auto-vote' && stored === undefined && !endsWithToolResult(turns);
    const choice = choose(models, {
      variant: variant === 'auto-vote' && !isVote ? 'auto' : variant,
      task,
      text,
      usesTopics,
    });
    const outcome = await (isVote ? holdVote(request, choice, text) : askBest(request, choice, kept));
    if (outcome.reply.status >= 300) return outcome.reply;

    const { model, reply, confidence = null, others = [], vote } = outcome;
    const id = createMessageId(Date.now(), { bytes: (count) => new Uint8Array(randomBytes(count)) });
    const keep = (...key: unknown[]) => Object.assign(conversationOf(...key), { model: model.name });
    keep(opening);

    function finish(completion: Completion): void {
      keep(opening, mark ?? completion.mark);
      if (path === '/responses') for (const key of [completion.id, stored]) if (key !== undefined) keep(key);
      const [cost, bestCost] = [model, choice.best].map((one) => costOf(one, completion, body.length)) as [
        number,
        number,
      ];
      savings.add({ requests: 1, cost, bestCost });
      const replies = [{ model, answer: completion.answer }, ...others];
      // A vote asks its last voters only on hard requests. Judged on those alone, they would look worse than they are.
      const mayExplore =
        (isVote || routerExplore > Math.random()) && replies.length < models.length && stored === undefined;
      feedback.remember({
        ...{ id, serverId: completion.id, owner: caller.access.hash, task, text, usesTopics, replies },
        requestBytes: mayExplore ? 2 * body.length : 0,
        explore: mayExplore
          ? exploreLater(
              request,
              listModels,
              replies.map((one) => one.model.name),
            )
          : undefined,
      });
    }

    const field = { id, model: model.name, confidence, ...(vote && { vote, calls: 1 + others.length }) };
    const headers = {
      ...reply.headers,
      [modelHeaders.completion]: id,
      [modelHeaders.model]: encodeURIComponent(model.name),
      [modelHeaders.confidence]: confidence?.toFixed(3),
    };
    return { ...reply, headers, body: annotate(reply.body, field, finish) };
  }

  async function askBest(
    { route: path, fields, caller }: RoutedRequest,
    choice: Choice,
    kept: string | undefined,
  ): Promise<Outcome> {
    const rankOf = ({ name }: RoutedModel) => (isResting(name) ? 2 : Number(name !== kept));
    let first: Outcome | undefined;
    for (const model of choice.order.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, attemptsMax)) {
      const reply = await forward(
        path,
        { ...fields, model: model.name },
        { ...caller, readers: model.readers },
      );
      if (reply.status < 300) return { model, reply, confidence: choice.confidenceOf(model) };
      // An unread error would keep its server's slot.
      const failure = { ...reply, body: await Array.fromAsync(reply.body) };
      first ??= { model, reply: failure, confidence: undefined };
    }
    return first!;
  }

  async function holdVote(request: RoutedRequest, { order, voting }: Choice, text: string): Promise<Outcome> {
    const replies: (WholeReply | undefined)[] = order.map(() => undefined);
    const count = () =>
      tallyReplies(
        voting!,
        { text },
        replies.map((one) => one && (one.isUsable ? one.answer : null)),
      );
    let tally = count();
    for (; tally.next.length > 0; tally = count())
      await Promise.all(
        tally.next.map(async (at) => {
          replies[at] = await askWhole(forward, request, order[at]!);
        }),
      );
    const asked = replies.flatMap((one) => one ?? []);
    const served = asked.filter(({ reply }) => reply.status < 300);
    const winner = replies[tally.answers[0]?.voters[0] ?? -1] ?? served[0] ?? asked[0]!;
    const others = served.filter((one) => one !== winner);
    for (const { cost } of others) savings.add({ cost });
    const isIncomparable = tally.isIncomparable || tally.needsReading || tally.answers.length === 0;
    const vote = isIncomparable ? 'incomparable' : tally.isTied ? 'tied' : 'decided';
    // Only the texts of the other replies are kept.
    return {
      ...winner,
      confidence: tally.confidence,
      vote,
      others: others.map((one) => ({ ...one, reply: { ...one.reply, body: [] } })),
    };
  }

  /** The other models are asked only once feedback has come, because without it their replies would teach nothing. */
  function exploreLater(
    request: RoutedRequest,
    listModels: () => readonly RoutedModel[],
    asked: readonly string[],
  ) {
    return async () => {
      const caller: Caller = {
        ...request.caller,
        isBackground: true,
        signal: AbortSignal.timeout(exploreMs),
      };
      const left = listModels().filter(({ name }) => !asked.includes(name));
      const drawn = left.map((model) => ({ model, lot: Math.random() })).sort((a, b) => a.lot - b.lot);
      const replies = await Promise.all(
        drawn.slice(0, exploredMax).map(({ model }) => askWhole(forward, { ...request, caller }, model)),
      );
      for (const { cost } of replies) savings.add({ cost });
      return replies
        .filter(({ reply }) => reply.status < 300)
        .map(({ model, answer }) => ({ model, answer }));
    };
  }

  function explainLack(access: Access): ForwardedReply {
    if (listAllowed(access).length > 0)
      return toFailure(
        'None of the allowed models can serve this request, with its API, tools, images and readers.',
        400,
        'AMP-2701',
      );
    const entries = parts
      .listServers(access)
      .map(({ model, node }) => (node === parts.self ? model.name : `${model.name}@${node}`));
    const offer =
      entries.length === 0
        ? 'No model is shared with you.'
        : `These are online: ${entries.slice(0, 10).join(', ')}`;
    const isSet = (parts.settings().routerModels ?? []).length > 0;
    const why = isSet
      ? 'No model in the node’s setting routerModels is online and shared with you.'
      : `The node’s operator must list the models for ampmesh:auto in the setting routerModels. To allow all that the node’s own machine shares, run \`ampmesh up --set 'routerModels=*'\` there.`;
    return toFailure(`${why} ${offer}`, isSet ? 503 : 403, isSet ? 'AMP-2704' : 'AMP-2702');
  }

  return {
    route,
    isOffered: (access: Access) => listAllowed(access).length > 0,
    takeFeedback: feedback.take,
    untilExplored: feedback.untilExplored,
  };
}

/** Passes the pieces on as they come. `onEnd` is called only for a complete reply. */
async function* annotate(
  pieces: ForwardedReply['body'],
  field: object,
  onEnd: (completion: Completion) => void,
): AsyncGenerator<Buffer> {
  const seen: Buffer[] = [];
  let [bytes, isAdded] = [0, false];
  let isEnded = false;
  const end = () => {
    if (!isEnded) onEnd(readCompletion(Buffer.concat(seen).toString()));
    isEnded = true;
  };
  for await (const piece of pieces) {
    if (bytes < readBytesMax) seen.push(piece);
    bytes += piece.length;
    const annotated: Buffer | undefined = isAdded ? undefined : addField(piece, field);
    isAdded ||= annotated !== undefined;
    // A client may send feedback, or hang up, as soon as it has read the last event.
    if (
      /^data: ?(?:\[DONE\]|\{\s*"type":\s*"(?:response\.completed|message_stop)".*)\s*$/m.test(
        piece.toString('latin1'),
      ) &&
      piece.at(-1) === 0x0a
    )
      end();
    yield annotated ?? piece;
  }
  end();
}

/** What an application sends with every request of one kind. */
function describeTask({
  messages,
  input,
  instructions,
  system,
  tools,
  response_format: format,
  text,
}: RequestFields) {
  const [first] = [messages ?? input].flat() as ({ role?: unknown } | undefined)[];
  return [
    ['system', 'developer'].includes(String(first?.role)) ? first : (instructions ?? system),
    tools,
    format ?? text,
  ];
}

function readLatestText(turns: unknown): string {
  if (!Array.isArray(turns)) return readText(turns);
  return readText(turns.findLast((turn) => turn?.role === 'user')?.content);
}
