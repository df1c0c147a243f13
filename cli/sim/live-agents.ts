/** Runs a scenario with user-written agents on real local nodes, in real time and over real sockets. */

import { runBehaviourAgents } from '../../apps/host/run-agents.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Behaviour, BehaviourContext, ThinkingContext } from '../../protocol/programs/behaviour.ts';
import { RandomStream } from '../../sim/clock/random.ts';
import { Sampler, type SimModelService } from '../../sim/llm/index.ts';
import { loadBehaviour } from '../../sim/peers/load-behaviour.ts';
import { randomOfAgent } from '../../sim/peers/peer-world.ts';
import { answersOf, type PeersScenario, settingsOfAgents } from '../../sim/peers/peers-scenario.ts';
import { connectAgents } from '../../sim/peers/topology.ts';
import { lastJoinMs } from '../../sim/peers/workload.ts';
import { type LiveInit, startScenarioMesh } from './live-team.ts';

/** The most full nodes that one process supports next to their agents, on two cores. */
const nodesMax = 40;
/** Judgement: nodes that share a busy process answer by then. */
const joinLimitMs = 30_000;
/** The fields of a scenario that real nodes do not support. */
const virtualOnly = [
  'faults',
  'churn',
  'movesPerSecond',
  'undeliverablePerSecond',
  'skewMs',
  'workload',
] as const;

export interface LiveAgentsInit extends LiveInit {
  readonly service: SimModelService;
}

/** @throws AmpError AMP-1903 for what only a simulation can do */
export function checkLiveAgents(scenario: PeersScenario): void {
  const { behaviour, peers, network } = scenario;
  const refuse = (what: string) => new AmpError('AMP-1903', `--live does not support ${what}.`);
  if (scenario.program !== undefined) {
    throw refuse('a `program:`; call its function with the address of a node');
  }
  if (scenario.agents?.some(({ file }) => file !== undefined)) {
    throw refuse('a team of `agents:` with LLMs; use `ampmesh eval`');
  }
  if (scenario.steps !== undefined) {
    throw refuse('a stepped model; use `mode: full` to run it on simulated nodes');
  }
  if ((behaviour ?? scenario.agents) === undefined) {
    throw refuse('the standard workload; name a `behaviour:`');
  }
  if (peers > nodesMax) {
    throw refuse(`more than ${nodesMax} peers on one machine, and this scenario has ${peers}`);
  }
  if ((network.lossShare ?? 0) > 0) {
    throw refuse('packet loss, because TCP resends lost packets. Use --set to set the loss to 0');
  }
  const virtual = virtualOnly.find((key) => scenario[key] !== undefined);
  if (virtual !== undefined) throw refuse(`\`${virtual}\``);
}

/** Runs the scenario once, for its full duration in real time, and returns the agents' counts and measurements. */
export async function runLiveAgents(
  scenario: PeersScenario,
  { seed, service, progress, signal }: LiveAgentsInit,
): Promise<Readonly<Record<string, number>>> {
  checkLiveAgents(scenario);
  const path = scenario.behaviour!;
  const { peers, phases, topology = { kind: 'all' } } = scenario;
  const settings = settingsOfAgents(scenario, seed);
  const asking = {
    sampler: new Sampler({ models: scenario.languageModels ?? {}, path: answersOf(scenario), seed }),
    service,
  };
  progress(`seed ${seed}: starting ${peers} nodes`);
  const mesh = await startScenarioMesh(scenario, seed);
  const end = new AbortController();
  try {
    const totalMs = phases.bootMs + lastJoinMs + phases.runMs + phases.settleMs;
    // Joining takes longer than in simulation, so no agent starts until all have joined.
    const begun = Promise.withResolvers<void>();
    let missing = peers;
    const joined = () => {
      if (--missing > 0) return;
      progress(`seed ${seed}: ${Math.round(totalMs / 1_000)} s with ${peers} agents`);
      setTimeout(() => end.abort(), totalMs).unref();
      begun.resolve();
    };
    const running = runBehaviourAgents({
      behaviour: (index, count) =>
        beginLater(
          asInSimulation(
            loadBehaviour(path, settings[index])(index, count),
            { ...asking, agent: index },
            randomOfAgent(seed, index),
          ),
          begun.promise,
          (index * phases.bootMs) / peers,
        ),
      nodes: mesh.nodes.map(({ agentUrl, httpUrl, token }, at) => ({
        name: `n${at}`,
        agentUrl,
        httpUrl,
        token,
      })),
      name: 'a',
      first: 0,
      count: peers,
      of: peers,
      reachMs: joinLimitMs,
      neighbours: connectAgents(topology, peers, RandomStream.fromSeed(seed).split('topology')),
      signal: AbortSignal.any([signal, end.signal]),
      watch: { joined },
    });
    return (await Promise.race([running, mesh.failed])).figures;
  } finally {
    end.abort();
    await mesh.stop();
  }
}

/** So much after all have joined, as the agents of a simulation begin one after the other. */
function beginLater(behaviour: Behaviour, begun: Promise<void>, delayMs: number): Behaviour {
  const word = 'ampmesh: begin';
  let hasBegun = false;
  return {
    ...(behaviour.capability === undefined ? {} : { capability: behaviour.capability }),
    start(context) {
      if (hasBegun) behaviour.start?.(context);
      else void begun.then(() => context.after(delayMs, word));
    },
    on(message, context) {
      if (message.type !== 'alarm' || message.word !== word) return behaviour.on(message, context);
      hasBegun = true;
      behaviour.start?.(context);
    },
  };
}

interface Asking {
  readonly sampler: Sampler;
  readonly service: SimModelService;
  readonly agent: number;
}

/**
 * The same behaviour with `ask`, and with the random numbers of its simulated twin: what then differs is due to the nodes.
 * An answer comes as an alarm, so that it is forgotten with its node, as others are.
 */
function asInSimulation(behaviour: Behaviour, asking: Asking, random: RandomStream): Behaviour {
  const thoughts = new Map<string, { readonly text: string } | { readonly error: unknown }>();
  let count = 0;
  const extend = (context: BehaviourContext): ThinkingContext => ({
    ...context,
    random: () => random.unit(),
    ask(model, prompt, system) {
      const request = `thought-${++count}`;
      const hear = (thought: { readonly text: string } | { readonly error: unknown }) => {
        thoughts.set(request, thought);
        context.after(1, request);
      };
      asking.service
        .ask(asking.sampler.prepare(asking.agent, model, prompt, system))
        .then(hear, (error) => hear({ error }));
      return request;
    },
  });
  return {
    ...(behaviour.capability === undefined ? {} : { capability: behaviour.capability }),
    start: (context) => behaviour.start?.(extend(context)),
    on(message, context) {
      const request = String(message.word);
      const thought = message.type === 'alarm' ? thoughts.get(request) : undefined;
      if (thought === undefined) return behaviour.on(message, extend(context));
      thoughts.delete(request);
      if ('error' in thought) throw thought.error;
      behaviour.on({ type: 'thought', request, text: thought.text }, extend(context));
    },
  };
}
