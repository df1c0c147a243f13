/** The workload of a program: its agents, its jobs and its checks. */
import { defineAgent, defineSkill, type Self } from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { callerNames } from '../callers.ts';
import { times } from '../plans/draw-program.ts';
import { type DrawnAgent, evaluate, type Job, type Program } from '../plans/program.ts';
import type { Simulation, Workload } from '../simulation.ts';
import { checkEffects } from './check-effects.ts';
import { checkHistory } from './check-history.ts';
import { type Action, History, pathOf } from './history.ts';
import { Interpreter, news, skills } from './interpreter.ts';
import { who } from './request-steps.ts';
import { startThin } from './start-thin.ts';

type ThinAgent = Awaited<ReturnType<typeof startThin>>;

/** Longer than an unwanted reply may go on, or a thinker may wait for a lost budget. */
const leftoverMsMax = 320_000;

/** @param warnings those that the run's agents have printed */
export async function startProgram(
  simulation: Simulation,
  program: Program,
  warnings: readonly string[],
): Promise<Workload> {
  const { plan, mesh, supervisor, provider } = simulation;
  const history = new History(plan, simulation.breach);
  const interpreter = new Interpreter(history);
  const thinAgents = new Map<number, ThinAgent>();
  provider.answerProgram = interpreter.answer.bind(interpreter);

  async function start({ nodes, isThin }: DrawnAgent, at: number): Promise<void> {
    const definition = interpreter.define(at);
    if (!isThin) return supervisor.start(nodes, definition);
    thinAgents.set(
      at,
      await startThin(mesh.addresses[nodes as number]!, definition, provider.answerProgram!),
    );
  }

  async function runJob({ atMs, body, by }: Job): Promise<void> {
    async function run(self: Self): Promise<void> {
      try {
        const value = await interpreter.runJob(self, body);
        if (value !== evaluate(body)) history.breach('wrong value', `${value} for ${evaluate(body)}`);
      } catch (error) {
        history.culprits.push(fieldsOf(error).culprit as Action);
      }
    }
    await sleep(atMs);
    await (by === undefined ? run(mesh.user) : supervisor.runAs(callerNames[by]!, run));
  }

  /** At the end, every slot is free. */
  async function checkSlots(): Promise<void> {
    async function probe(to: string, slotCount: number): Promise<void> {
      // After a fault, the user's node may not know the agent yet.
      await mesh.user.call(skills.act, '', { to });
      await Promise.all(times(slotCount, () => mesh.user.call(skills.act, '', { to, timeoutMs: 950 })));
    }

    const probes = program.agents.flatMap(({ concurrency, nodes }, at) => {
      const thin = thinAgents.get(at);
      // The earlier replicas are retiring.
      const latest = thin ? [thin] : supervisor.listRunning(`w${at}`).slice(-[nodes].flat().length);
      return latest.map(({ did }) => probe(did, concurrency));
    });
    await Promise.all(probes).catch((error: unknown) => history.breach('a slot stays taken', error));
  }

  await Promise.all([startBystander(simulation, history), ...program.agents.map(start)]);
  return {
    run: () => Promise.all(program.jobs.map(runJob)),

    async check() {
      await awaitLeftovers(history);
      for (const action of history.actions) {
        const { frame, startedAt, endedAt, error = '' } = action;
        simulation.note(`${frame.self.name} ${pathOf(action)} from ${startedAt} to ${endedAt} ${error}`);
      }

      history.warnings.push(...warnings, ...[...thinAgents.values()].flatMap(listWarnings));
      checkHistory(history);
      await checkSlots();
      await checkEffects(mesh, history);

      const frames = [...history.orders.values()].flatMap(({ runs }) => runs);
      for (const { self, work } of frames) if (work) supervisor.noteHandler(self, work);
      history.clear();
    },
  };
}

/** It hears the program's topic, and names the user of a request. */
function startBystander({ virtual, supervisor }: Simulation, history: History): Promise<void> {
  const listener = news.handle(
    (id) => history.messages.add(id),
    ({ count }) => Object.assign(history, { gapCount: history.gapCount + count }),
  );
  const usersFrom = virtual.world.places.map(({ node }) => node);
  const names = defineSkill({ ...who, usersFrom }).handle((_, __, work) => work.user!);

  const records = history.program.hasRequests && { skills: [names] };
  return supervisor.start(0, defineAgent({ name: 'bystander', topics: [listener], ...records }));
}

async function awaitLeftovers({ actions }: History): Promise<void> {
  // A suspended attempt never ends. Its next one has the same ids.
  const isLatest = (action: Action) => actions.findLast(({ id }) => id === action.id) === action;
  const isOpen = (action: Action) => !action.endedAt && !action.frame.self.signal.aborted && isLatest(action);

  const untilMs = performance.now() + leftoverMsMax;
  do {
    await sleep(3_000);
  } while (actions.some(isOpen) && performance.now() < untilMs);
}

/** A thin agent gets its warnings as frames. */
const listWarnings = ({ frames }: ThinAgent): string[] =>
  frames.filter(({ type }) => type === 'warning').map(({ message }) => message);
