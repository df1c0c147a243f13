/** The services of a scenario with a `program`: runners for its stored work, and the key `modelServers`. */
import type { SimulatedModelInit } from '../model-servers/index.ts';
import type { PeerWorld } from '../peers/peer-world.ts';
import type { Witness } from '../peers/sim-agent.ts';
import type { Loop } from '../programs/event-loop.ts';
import { type Field, integer, number, optional, required, text } from '../scenario/shape.ts';
import { NodeServices } from './node-services.ts';
import { openServiceRealm } from './service-realm.ts';

export type ModelServerGroup = SimulatedModelInit & { readonly count?: number; readonly node?: number };

const serversMax = 1_000;
const positive = optional(number(0.001));
const size = optional(integer(1));
const limit = { type: 'map', keys: { tokens: size, cost: optional(number(0)) } } as const;

export const modelServersField: Field = {
  ...optional({
    type: 'list',
    of: {
      type: 'map',
      keys: {
        count: optional(integer(1, serversMax)),
        node: optional(integer(0)),
        model: optional(text),
        reply: optional({ type: 'either', of: [integer(1), text] }),
        slots: size,
        tokensPerSecond: positive,
        promptTokensPerSecond: positive,
        cacheTokens: size,
        window: size,
        streamIntervalMs: positive,
        callsPerMinute: positive,
        price: optional({
          type: 'map',
          keys: { in: required(number(0)), out: required(number(0)), cacheRead: optional(number(0)) },
        }),
        hosted: optional({ type: 'boolean' }),
        concurrency: optional(integer(1, 1_000)),
        budget: optional({ type: 'either', of: [{ type: 'text', oneOf: ['none'] }, limit] }),
        personBudget: optional(limit),
      },
    },
  }),
  note: 'simulated LLM servers that the nodes share and `self.llm` calls, such as `[{ count: 8, reply: 200 }]`',
};

export class ScenarioServices {
  readonly services: NodeServices;
  /** That of the user's program. It must be set before the first request. */
  programLoop: Loop | undefined;
  readonly #world: PeerWorld;
  #realm: ReturnType<typeof openServiceRealm> | undefined;

  /** Create it before the first node boots. */
  constructor(world: PeerWorld, witness: Witness, groups: readonly ModelServerGroup[] = []) {
    this.#world = world;
    this.services = new NodeServices(world, {
      after: (delayMs, callback, program) => {
        const loop = program < world.places.length ? this.programLoop! : this.#openRealm();
        return loop.after(delayMs, callback, program);
      },
      load: (name) => () => this.#openRealm().code[name]() as never,
      onProblem: (node, problem) => witness.logged?.(node, `n${node}`, problem, true),
    });

    for (const { count = 1, node, ...init } of groups) {
      for (let made = 0; made < count; made++) {
        this.services.shareModel(node ?? this.services.servers.length % world.places.length, init);
      }
    }
  }

  /** Closes the sockets of a node that has died. */
  crashed(place: number): void {
    this.#realm?.crashed(place);
  }

  /** What all servers have billed. */
  measure(): Readonly<Record<string, number>> {
    const bills = this.services.servers.map((server) => server.bill());
    if (bills.length === 0) return {};

    const sum = (field: keyof (typeof bills)[0]) => bills.reduce((total, bill) => total + bill[field], 0);
    return {
      serverCalls: sum('calls'),
      serverInputTokens: sum('inputTokens'),
      serverOutputTokens: sum('outputTokens'),
      serverCachedShare: sum('cachedTokens') / Math.max(1, sum('inputTokens')),
      serverCost: sum('cost'),
    };
  }

  #openRealm() {
    this.#realm ??= openServiceRealm(this.#world, this.services);
    return this.#realm;
  }
}
