/**
 * `ampmesh:auto`: chooses the model for a request. `router.ts` then chooses that model's server. The request and the reply
 * pass unchanged, apart from the request's `model` and the reply's added field `ampmesh`.
 */
import { randomBytes } from 'node:crypto';
import { createMessageId } from '../../../protocol/message-id.ts';
import type { Completion, ModelApi } from '../../../protocol/models/apis/index.ts';
import { answerOf } from '../../../protocol/models/apis/index.ts';
import {
  type AutoVariant,
  modelHeaders,
  type RouterSettings,
  routerSilenceMsDefault,
  toReaderKey,
} from '../../../protocol/models/shared-models.ts';
import type { Access } from '../../permissions/index.ts';
import type { LearningService } from '../../runtime/reputation/index.ts';
import type { CallHealth } from '../call-health.ts';
import type { Caller } from '../callers.ts';
import type { CatalogEntry } from '../catalog.ts';
import { createConversations, digestOf } from '../conversations.ts';
import { type ForwardedReply, statusOf, toFailure, watchEnd } from '../forwarded-reply.ts';
import type { InferenceRequest } from '../inference-request.ts';
import { addField } from './add-field.ts';
import { type Answered, askInTurn } from './ask-in-turn.ts';
import { askModel, costOf, type Forward, type RoutedRequest, readWholeReply } from './ask-model.ts';
import { type Choice, createModelChooser } from './choose-models.ts';
import { createFeedback, type ModelReply } from './feedback.ts';
import { holdVote } from './hold-vote.ts';
import { isAllowed, listCandidates, type RoutedModel } from './list-candidates.ts';
import { createModelHealth } from './model-health.ts';
import type { Savings } from './savings.ts';
import { keepsCallersWaiting, trackWaits } from './track-waits.ts';

export interface AutoRouterComponents {
  readonly self: string;
  readonly settings: () => RouterSettings;
  readonly learning: () => LearningService;
  /** The servers that are online and shared with the caller. */
  readonly listServers: (access: Access, payer?: string) => readonly CatalogEntry[];
  readonly forward: Forward;
  readonly calls: CallHealth;
  readonly savings: Pick<Savings, 'add'>;
  /**
   * A secret that only this node knows. It keeps other nodes from testing a guessed prompt against the digest of a
   * task.
   */
  readonly secret: string;
  readonly onProblem: (problem: unknown) => void;
}

/** The model whose reply is delivered, and how that was decided. */
interface Outcome extends Answered {
  readonly confidence: number | undefined;
  readonly others?: readonly (ModelReply & { readonly cost: number })[];
  readonly vote?: 'decided' | 'tied' | 'incomparable';
}

/** The model with which a conversation began, and the one that gave its last reply. */
interface Place {
  readonly home: string;
  readonly last: string;
}

/** A rated request goes to at most this many other models, which have this long. */
const exploredMax = 7;
const exploreMs = 600_000;
const textCharsMax = 20_000;
/** The machines, and the models of each, that an error names. */
const advisedMax = 10;

export function createAutoRouter(parts: AutoRouterComponents) {
  const { savings, forward } = parts;
  const health = createModelHealth(parts.onProblem);
  const choose = createModelChooser(parts.learning);
  const feedback = createFeedback(parts.learning, parts.onProblem);
  const conversations = createConversations<Place>();
  const listAllowed = (access: Access, payer?: string) =>
    parts
      .listServers(access, payer)
      .filter((server) => isAllowed(parts.settings().routerModels ?? [], parts.self, server));

  async function route(
    variant: AutoVariant,
    request: InferenceRequest,
    caller: Caller,
    taskName?: string,
  ): Promise<ForwardedReply> {
    const { api, kind } = request;
    if (kind === 'embed') {
      return toFailure(
        api,
        'Name an embedding model. The vectors of different models cannot be compared.',
        400,
        'AMP-1502',
      );
    }

    const scope = [caller.access.hash, variant];
    const bound = conversations.findHolder(request);
    const place = bound ?? conversations.find(scope, request);
    const mayRead = (server: CatalogEntry) => caller.readers?.includes(toReaderKey(server)) ?? true;
    const listModels = () =>
      listCandidates(listAllowed(caller.access, caller.payer).filter(mayRead), request, bound?.last);
    const models = listModels();
    if (models.length === 0) return explainLack(api, caller.access);

    const { routerEvidence, routerExplore = 0, routerSilenceMs = routerSilenceMsDefault } = parts.settings();
    const usesTopics = routerEvidence === 'topics';
    const task = digestOf(usesTopics ? '' : parts.secret, taskName ?? request.task);
    const text = request.turns.findLast(({ role }) => role === 'user')?.text.slice(-textCharsMax) ?? '';
    const canCompare = kind === 'generate' && request.storedId === undefined;
    // The model that has called a tool gets its result.
    const isVote = variant === 'auto-vote' && canCompare && !request.endsWithToolResult;
    const choice = choose(models, {
      variant: variant === 'auto-vote' && !isVote ? 'auto' : variant,
      task,
      text,
      usesTopics,
    });

    // A reply that is not streamed has no content until it is complete.
    const silenceMs = routerSilenceMs * (request.isStream ? 1 : 2);
    const routed = { request, caller, forward, health, silenceMs };
    const outcome: Outcome = await (isVote
      ? holdVote(routed, choice, text)
      : askBest(routed, choice, place, bound?.last));
    if (outcome.reply.status >= 300 || kind === 'count') return outcome.reply;

    const { model, reply, confidence = null, others = [], vote } = outcome;
    const id = createMessageId(Date.now(), { bytes: (count) => new Uint8Array(randomBytes(count)) });
    for (const { cost } of others) savings.add({ cost });

    function finish(completion: Completion): void {
      const home = isVote || place === undefined ? model.name : place.home;
      if (reply.fault === undefined) {
        conversations.remember(scope, request, completion, { home, last: model.name });
      }
      if (!completion.isEnded || completion.fault !== undefined) return;

      const cost = costOf(model, request, completion);
      const bestCost = costOf(choice.best, request, completion);
      savings.add({ requests: 1, cost, bestCost });
      const replies = [{ model, answer: answerOf(completion) }, ...others];
      // A vote asks its last voters only on hard requests. Judged on hard requests alone, these voters would look worse
      // than they are.
      const mayExplore =
        (isVote || routerExplore > Math.random()) && replies.length < models.length && canCompare;
      feedback.remember({
        id,
        serverId: completion.id?.slice(0, 200),
        owner: caller.access.hash,
        task,
        text,
        usesTopics,
        replies,
        requestBytes: mayExplore ? 3 * request.body.length : 0,
        explore: mayExplore
          ? exploreLater(
              routed,
              listModels,
              replies.map((reply) => reply.model.name),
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
    return { ...reply, headers, body: addField(watchEnd(reply, finish).body, field) };
  }

  /** @param holder the model whose provider has stored what the request refers to, such as an earlier response */
  async function askBest(
    routed: RoutedRequest,
    choice: Choice,
    place: Place | undefined,
    holder: string | undefined,
  ): Promise<Outcome> {
    const own = [place?.home, place?.last].filter((name) => name && !health.isUnavailable(name));
    const preferred = [holder, ...own];
    const isAvoided = (name: string) => health.isResting(name) || keepsCallersWaiting(parts.calls, name);
    const rankOf = ({ name }: RoutedModel) =>
      preferred.includes(name) ? preferred.indexOf(name) : preferred.length + Number(isAvoided(name));
    const { model, reply } = await askInTurn(
      { ...routed, forward: trackWaits(parts.calls, routed) },
      choice.order.toSorted((a, b) => rankOf(a) - rankOf(b)),
    );

    // Another model's refusal would end a conversation that only has to wait for its own.
    const isRefused = holder !== undefined && statusOf(reply) === 400;
    if (isRefused && !listAllowed(routed.caller.access).some((entry) => entry.model.name === holder)) {
      const why = `The model ${holder}, which can continue this conversation, is not available.`;
      return { model, reply: toFailure(routed.request.api, why), confidence: undefined };
    }
    return { model, reply, confidence: choice.confidenceOf(model) };
  }

  /** The other models are asked only once feedback has come, because without it their replies would teach nothing. */
  function exploreLater(
    routed: RoutedRequest,
    listModels: () => readonly RoutedModel[],
    asked: readonly string[],
  ) {
    return async () => {
      const caller: Caller = {
        ...routed.caller,
        isBackground: true,
        slotDueAtMs: undefined,
        signal: AbortSignal.timeout(exploreMs),
      };
      const left = listModels().filter(({ name }) => !asked.includes(name));
      const drawn = left.map((model) => ({ model, lot: Math.random() })).sort((a, b) => a.lot - b.lot);
      const replies = await Promise.all(
        drawn
          .slice(0, exploredMax)
          .map(({ model }) => readWholeReply(routed.request, askModel({ ...routed, caller }, model))),
      );
      for (const { cost } of replies) savings.add({ cost });
      return replies.filter(({ isServed }) => isServed).map(({ model, answer }) => ({ model, answer }));
    };
  }

  function explainLack(api: ModelApi, access: Access): ForwardedReply {
    if (listAllowed(access).length > 0) {
      return toFailure(
        api,
        'None of the allowed models can serve this request, with its API, tools, images and readers.',
        400,
        'AMP-2701',
      );
    }

    const { routerModels = [] } = parts.settings();
    const advice = adviseOnModels(routerModels, parts.self, parts.listServers(access));
    if (routerModels.length > 0) {
      return toFailure(
        api,
        `No model in the node’s setting routerModels is online and shared with you. ${advice}`,
      );
    }
    const why = 'The node’s operator must list the models for ampmesh:auto in the setting routerModels.';
    return toFailure(api, `${why} ${advice}`, 403, 'AMP-2702');
  }

  return {
    route,
    isOffered: (access: Access) => listAllowed(access).length > 0,
    takeFeedback: feedback.take,
    untilExplored: feedback.untilExplored,
  };
}

/**
 * The command keeps the present entries. The command contains no name that another machine has chosen, so it is
 * safe to paste.
 */
function adviseOnModels(allowed: readonly string[], self: string, servers: readonly CatalogEntry[]): string {
  const shown = [...Map.groupBy(servers, ({ node }) => node)].slice(0, advisedMax);
  const added = shown.length === 0 ? ['*'] : shown.map(([node]) => (node === self ? '*' : `*@${node}`));
  const command = `\`ampmesh up --set 'routerModels=${[...new Set([...allowed, ...added])].join(',')}'\``;
  if (shown.length === 0) {
    return `No model is shared with you. To allow all that the node’s own machine shares, run ${command} there.`;
  }

  const machines = shown.map(([, own]) => {
    const names = [...new Set(own.map(({ model }) => model.name))];
    return `${own[0]!.machine} (${names.slice(0, advisedMax).join(', ')}${names.length > advisedMax ? ' and more' : ''})`;
  });
  return `Run ${command} on the node’s machine to allow all models of ${machines.join(', ')}.`;
}
