import { defineAgent, defineSkill } from 'ampmesh/client';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { sleep, within } from '../../../../client/connection/index.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import type { Frame } from '../../thin/thin-client.ts';
import { checkHistory } from './check-history.ts';
import { type DrawnAgent, evaluate, type Fault, type Program, type Step } from './draw-program.ts';
import { type Action, History } from './history.ts';
import { Interpreter, news, skills } from './interpreter.ts';
import { who } from './request-steps.ts';
import { startThin } from './start-thin.ts';

type Deployment = Awaited<ReturnType<TestMesh['deploy']>>;
type Running = Deployment | readonly { readonly did: string; readonly frames?: readonly Frame[] }[];

const jobsMsMax = 1_300_000;
/** Longer than an unwanted reply may go on, or a thinker may wait for a lost budget. */
const leftoverMsMax = 320_000;
/** A publisher's node repeats its last number for two minutes, and a loss is reported within 15 s more. */
const gapMsMax = 135_000;

export async function playProgram(program: Program): Promise<History> {
  const history = new History(program);
  const interpreter = new Interpreter(history);
  const init = {
    nodes: program.machineCount ?? 5,
    seed: program.seed,
    timeLimitMs: 1e8,
    llm: interpreter.answer.bind(interpreter),
  };
  const over = new Error('the program is over');
  const { warn } = console;
  console.warn = (text) => void history.warnings.push(text);

  // The test ends by throwing, because `testMesh` would report the errors that the program has planned.
  await testMesh(init, async (mesh) => {
    const { clocks = [] } = program;
    for (const { node, aheadMs, atMs } of clocks) if (atMs === undefined) await mesh.setClock(node, aheadMs);
    const running = await startAgents(mesh, history, interpreter);
    const jobs = program.jobs.map(({ atMs, body }) =>
      sleep(atMs).then(() => runJob(mesh, history, interpreter, body)),
    );
    const faults = program.faults.map((fault) => inject(mesh, interpreter, running, fault));
    const steps = clocks.map(
      ({ node, aheadMs, atMs }) => atMs && sleep(atMs).then(() => mesh.setClock(node, aheadMs)),
    );
    await within(Promise.all([...jobs, ...faults, ...steps]), jobsMsMax);

    await sleep(history.hardFault ? 40_000 : 3_000);
    // A suspended attempt never ends. Its next one has the same ids.
    const isLatest = (action: Action) => history.actions.findLast(({ id }) => id === action.id) === action;
    const isOpen = (action: Action) =>
      !action.endedAt && !action.frame.self.signal.aborted && isLatest(action);
    for (const endsAt = Date.now() + leftoverMsMax; history.actions.some(isOpen) && Date.now() < endsAt;) {
      await sleep(3_000);
    }

    history.warnings.push(...listThinWarnings(running));
    checkHistory(history);
    await checkPlaces(mesh, history, running);
    await checkEffects(mesh, history);
    throw over;
  }).catch((error: unknown) => error === over || history.breach('the test ends', fieldsOf(error).stack));

  console.warn = warn;
  return history;
}

async function startAgents(mesh: TestMesh, history: History, interpreter: Interpreter): Promise<Running[]> {
  const listener = news.handle(
    (id) => history.messages.add(id),
    ({ count }) => Object.assign(history, { gapCount: history.gapCount + count }),
  );
  const toNode = (machine: number) => history.program.machines?.[machine] ?? machine + 1;
  const names = defineSkill({ ...who, usersFrom: [mesh.user.agent.node!] }).handle(
    (_, __, work) => work.user!,
  );
  const records = history.program.hasRequests && { skills: [names] };

  function start({ nodes, isThin }: DrawnAgent, at: number): Promise<Running> {
    const definition = interpreter.define(at);
    if (typeof nodes !== 'number') return mesh.deploy(definition, { replicas: nodes.map(toNode) });
    if (!isThin) return mesh.startOn(toNode(nodes), definition);
    return startThin(mesh.addresses[toNode(nodes)]!, definition, interpreter.answer.bind(interpreter));
  }

  const [, ...running] = await Promise.all([
    mesh.startOn(0, defineAgent({ name: 'bystander', topics: [listener], ...records })),
    ...history.program.agents.map(start),
  ]);
  return running;
}

/** A thin agent gets its warnings as frames. */
function listThinWarnings(running: readonly Running[]): string[] {
  const frames = running.flatMap((deployed) => ('replicas' in deployed ? [] : (deployed[0]?.frames ?? [])));
  return frames.filter(({ type }) => type === 'warning').map(({ message }) => message);
}

async function runJob(mesh: TestMesh, history: History, interpreter: Interpreter, body: Step): Promise<void> {
  try {
    const value = await interpreter.runJob(mesh.user, body);
    if (value !== evaluate(body)) history.breach('wrong value', `${value} for ${evaluate(body)}`);
  } catch (error) {
    history.culprits.push(fieldsOf(error).culprit as Action);
  }
}

async function inject(mesh: TestMesh, interpreter: Interpreter, running: readonly Running[], fault: Fault) {
  const { kind, target, atMs, forMs } = fault;
  await sleep(atMs);
  if (kind === 'upgrade') return (running[target] as Deployment).upgrade(interpreter.define(target));

  const node = target + 1;
  const others = [0, 1, 2, 3, 4].filter((other) => other !== node);
  await Promise.all([kind === 'cut' ? mesh.cut([node], others) : mesh[kind](node), sleep(forMs)]);
  if (kind === 'cut') return mesh.heal();
  return kind === 'freeze' ? mesh.thaw(node) : mesh.restart(node);
}

/** At the end, every place is free. */
async function checkPlaces({ user }: TestMesh, history: History, running: readonly Running[]): Promise<void> {
  const probes = running.flatMap((deployed, at) =>
    ('replicas' in deployed ? deployed.replicas : deployed).flatMap(({ did }) =>
      Array.from({ length: history.program.agents[at]!.concurrency }, () =>
        user.call(skills.act, '', { to: did, timeoutMs: 950 }),
      ),
    ),
  );
  await Promise.all(probes).catch((error: unknown) => history.breach('a place stays taken', error));
}

/** Whatever was confirmed has taken effect, and nothing twice. */
async function checkEffects({ user }: TestMesh, history: History): Promise<void> {
  const all = (op: Step['op']) => history.actions.filter(({ step }) => step.op === op);
  const done = (op: Step['op']) =>
    new Set(all(op).flatMap(({ id, endedAt, error }) => (endedAt && !error ? id : [])));

  for (const [key, calls] of Map.groupBy(all('keyed'), (action) => action.key!)) {
    const ids = (await user.call(skills.keep, '', { key })).split(',');
    for (const { id } of calls) {
      const count = ids.filter((candidate) => candidate === id).length;
      if (count > 1 || (count === 0 && done('keyed').has(id))) {
        history.breach('state', `${id}: ${count} times`);
      }
    }
  }

  const texts = (await user.graph.query({ limit: 1_000 })).map(({ text }) => text);
  for (const id of done('claim')) if (!texts.includes(`Claim ${id}`)) history.breach('a claim is lost', id);

  const sum = Math.round((await user.traces.sense('spot'))[0]?.amount ?? 0);
  if (sum < done('trace').size || sum > all('trace').length) history.breach('the sum of a trace', sum);

  const countLost = () => [...done('publish')].filter((id) => !history.messages.has(id)).length;
  if (countLost() > history.gapCount) await sleep(gapMsMax);

  const lostCount = countLost();
  const hasCrashed = history.hardFault?.kind === 'crash' || history.hardFault?.kind === 'kill';
  if (lostCount > history.gapCount && !hasCrashed) history.breach('a silent gap', lostCount);
  if (history.gapCount > 0 && !history.hardFault) history.breach('a false gap', history.gapCount);
}
