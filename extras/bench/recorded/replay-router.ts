/** The router on recorded replies, with a real node's evidence. Only the calls to the models are replaced. */
import { meanOf } from '../../../analysis/statistics.ts';
import { startOwnNode } from '../../../cli/eval/own-node.ts';
import { createBuiltinVectors } from '../../../discovery/builtin-vectors.ts';
import { cosine } from '../../../discovery/vector-index.ts';
import { createAutoRouter } from '../../../node/model-sharing/auto/auto-router.ts';
import type { CatalogEntry } from '../../../node/model-sharing/catalog.ts';
import { readRequest } from '../../../node/model-sharing/inference-request.ts';
import { readAll } from '../../../node/model-sharing/wire.ts';
import { operatorAccess } from '../../../node/permissions/index.ts';
import { createReplyReader } from '../../../protocol/models/apis/index.ts';
import type { AutoVariant } from '../../../protocol/models/shared-models.ts';
import type { RecordedItem, RecordedTask } from './read-tasks.ts';

/** One for each request. A call costs its model's price. */
export type Steps = readonly { readonly right: number; readonly cost: number }[];

export interface Stream extends RecordedTask {
  readonly prices: readonly number[];
}

/** The right answer is fed back for every fifth request. */
const isFedBack = (at: number) => at % 5 === 4;
const neighbourCount = 40;

export async function replayRouter(
  { models, items, prices }: Stream,
  variant: AutoVariant,
  routerExplore: number,
): Promise<Steps> {
  const node = await startOwnNode();
  const { self, learning } = node.peer;
  const announcer = await node.connect('models');
  const servers = models.map((name, at) => {
    const model = { name, price: { in: prices[at]!, out: prices[at]! } };
    return { node: self, model, isHosted: true, credential: { agent: announcer.did, signer: self } };
  });
  let [item, cost] = [items[0]!, 0];
  const router = createAutoRouter({
    // Recorded models are never sick.
    calls: { reasonOf: () => undefined, begin: () => () => undefined },
    ...{ self, secret: '', learning: () => learning, savings: { add: () => undefined } },
    settings: () => ({ routerModels: ['*'], routerExplore }),
    listServers: () => servers as unknown as CatalogEntry[],
    async forward(model, { api }) {
      const at = models.indexOf(model);
      cost += prices[at]!;
      const choices = [{ message: { role: 'assistant', content: item.replies[at] } }];
      const text = JSON.stringify({ choices });
      return {
        status: 200,
        headers: {},
        body: [Buffer.from(text)],
        completion: createReplyReader(api).readWhole(text),
      };
    },
    onProblem(problem) {
      throw problem;
    },
  });
  const steps: Steps[number][] = [];
  try {
    for (item of items) {
      const fields = { messages: [{ role: 'user', content: item.one.ask }] };
      const caller = { access: operatorAccess, isBackground: false, signal: new AbortController().signal };
      cost = 0;
      const { body } = await router.route(
        variant,
        readRequest('/chat/completions', Buffer.from(JSON.stringify(fields)), fields),
        caller,
      );
      const { id, model } = JSON.parse(String(await readAll(body, Infinity))).ampmesh;
      if (isFedBack(steps.length)) {
        router.takeFeedback({ id, answer: item.one.answers[0] }, operatorAccess);
        await router.untilExplored();
        // A record that replaces one of the same millisecond waits for a timer.
        await new Promise((resolve) => setTimeout(resolve, 4));
      }
      steps.push({ right: Number(item.isRight(models.indexOf(model))), cost });
    }
    return steps;
  } finally {
    announcer.close();
    await node.stop();
  }
}

/**
 * A nearest-neighbour router: the model that did best on the most similar rated requests, the cheaper of
 * equal ones. It too gives every rated request to all models.
 */
export function replayNeighbours({ models, items, prices }: Stream): Steps {
  const vectors = createBuiltinVectors();
  const rated: { vector: Int8Array; rights: number[] }[] = [];
  return items.map((item: RecordedItem, at) => {
    const vector = vectors.quantize(vectors.embed(item.one.ask.slice(0, 1_000)));
    const near = rated
      .map((one) => ({ ...one, nearness: cosine(one.vector, vector) }))
      .sort((a, b) => b.nearness - a.nearness)
      .slice(0, neighbourCount);
    const shareOf = (model: number) => meanOf([0.5, ...near.map(({ rights }) => rights[model]!)]);
    const chosen = [...models.keys()].sort((a, b) => shareOf(b) - shareOf(a) || prices[a]! - prices[b]!)[0]!;
    if (isFedBack(at)) rated.push({ vector, rights: models.map((_, model) => Number(item.isRight(model))) });
    return {
      right: Number(item.isRight(chosen)),
      cost: isFedBack(at) ? prices.reduce((a, b) => a + b) : prices[chosen]!,
    };
  });
}
