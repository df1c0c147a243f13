/** Tests a bid and a ballot with the real `formCoalition` and `decide`, for an agent of either subprotocol. */
import * as z from 'zod';
import { createAgentKey, type NodeAddress, reasonOf } from '../../client/connection/index.ts';
import {
  type AgentDefinition,
  defineAgent,
  defineSkill,
  openUntypedCaller,
  type RunningAgent,
  startAgents,
} from '../../client/define/index.ts';
import { BrokenRule, type RuleId } from './rules.ts';
import type { TestRun } from './test-agent.ts';
import type { TestedSkill } from './test-skill.ts';

export interface TeamRun extends TestRun {
  readonly node: NodeAddress;
  /** The kit runs them in reverse order at its end. */
  readonly endings: (() => unknown)[];
}

const rivalName = 'kit-rival';

export async function startKitAgent(
  { node, endings }: TeamRun,
  definition: AgentDefinition,
): Promise<RunningAgent> {
  const [agent] = await startAgents([defineAgent(definition)], {
    environment: '',
    connect: async () => ({ nodes: [node], key: await createAgentKey() }),
    // Each step reports its own failure.
    onWarning: () => undefined,
  });
  endings.push(() => agent!.stop(0));
  return agent!;
}

/** Declares the agent's skill for the kit's own agents. */
export async function declareSkill({ requester, observer }: TestRun, name: string) {
  const caller = openUntypedCaller(requester, { hint: () => undefined, signal: observer.signal });
  const {
    description,
    schemas,
    stream = false,
    idempotent = false,
  } = await caller.find(name, observer.timeoutMs);
  const input = schemas.input && z.looseObject({});
  const output = schemas.output && z.looseObject({});
  return defineSkill({ name, description, input, output, stream, idempotent });
}

/** Makes the failure of a step a broken rule. The node's last warning often has the reason. */
export async function step<Value>(
  { observer }: TestRun,
  rule: RuleId,
  act: () => Promise<Value>,
): Promise<Value> {
  observer.current = rule;
  const earlierCount = observer.frames.node.length;

  return act().catch((error: unknown) => {
    observer.signal.throwIfAborted();
    if (error instanceof BrokenRule) throw error;
    const warning = observer.frames.node.slice(earlierCount).findLast(({ type }) => type === 'warning');
    throw new BrokenRule(rule, `${reasonOf(error)}${warning ? ` Its node warned: ${warning.message}` : ''}`);
  });
}

/** The rival bids at once and almost nothing, so it wins only against an agent that is late or declines. */
export async function testBid(run: TeamRun, { name, input }: TestedSkill): Promise<void> {
  await step(run, 'F1', async () => {
    const skill = await declareSkill(run, name);
    const serving = skill.handle(() => (skill.output ? {} : '') as never);
    const rival = await startKitAgent(run, { name: rivalName, skills: [serving], onBid: () => 0.001 });
    const requester = await startKitAgent(run, { name: 'kit-hirer' });

    const { workers } = await requester.formCoalition({
      goal: run.query,
      parts: { part: { ...skill.with(input as never), skill: { ...skill, bidsSeeInput: true } } },
      attempts: 1,
      signal: run.observer.signal,
    });
    await rival.stop(0);
    if (workers.part === rivalName) {
      throw new Error('It declined, or its bid came late although it did not think.');
    }
  });
  run.pass('F1');
}

export async function testBallot(run: TeamRun): Promise<void> {
  await step(run, 'F2', async () => {
    const chair = await startKitAgent(run, { name: 'kit-chair' });
    const { missing, abstentions = {} } = await chair.decide({
      question: 'Should the team go on?',
      options: ['yes', 'no'],
      voters: [{ did: run.did }],
      timeoutMs: run.observer.timeoutMs,
    });

    const [problem] = Object.values(abstentions);
    if (missing.length > 0) throw new Error('It cast no ballot.');
    if (problem !== undefined) throw new Error(`Its handler failed: ${problem}`);
  });
  run.pass('F2');
}
