/** The steps of a test run for an agent that speaks `amp.v1.thin`. A rule that the agent gives no cause to test is skipped. */
import { AmpError } from '../../protocol/errors.ts';
import type { Frame } from './agent-proxy.ts';
import { BrokenRule, type RuleId } from './rules.ts';
import { reconnect } from './test-agent.ts';
import type { TestedSkill } from './test-skill.ts';
import { declareSkill, startKitAgent, step, type TeamRun, testBallot, testBid } from './test-team.ts';

const injectedPrefix = 'kit-';
const usedUp = {
  code: 'AMP-2102',
  message: "AMP-2102 The request's budget is used up.",
  facts: { isFinal: true },
};

export async function testThinAgent(run: TeamRun, given: TestedSkill | undefined): Promise<void> {
  const { observer, pass } = run;
  const join = observer.frames.agent.find(({ type }) => type === 'join')!;
  const skill = chooseSkill(join, given);
  const hasBallots = Array.isArray(join.handlers) && join.handlers.includes('onBallot');
  if (skill === undefined && !hasBallots) {
    throw new BrokenRule('C1', 'It has neither a skill nor `onBallot`.');
  }
  pass('C1');

  if (skill !== undefined) await callSkill(run, skill);
  if (skill?.isStream === false) await testBid({ ...run, query: run.query || skill.name }, skill);
  if (hasBallots) await testBallot(run);

  const calls = observer.frames.node.filter(({ type, method }) => type === 'call' && isRequest(method));
  await testThinking(run, calls);

  // The node knows nothing of the calls that follow, so the proxy answers for it.
  const stopAnswering = answerForNode(run, {});
  const replay = (rule: RuleId, fields?: object) =>
    expectReply(run, rule, inject(run, { ...calls[0], ...fields }));
  await testCancellation(run, calls[0]!);
  await replay('T3');
  pass('T3');

  run.proxy.inject({ type: 'from_the_future', content: [1] });
  await replay('C3', { fromTheFuture: [1] });
  pass('C3');
  await expectOneReplyEach(run);
  pass('T1');

  stopAnswering();
  await reconnect(run);
  pass('C4', 'C2');
}

const isRequest = (method: unknown) => method === 'skill' || method === 'onBid' || method === 'onBallot';

/** @throws AmpError AMP-1502 if the kit cannot make up an input */
function chooseSkill(join: Frame, given: TestedSkill | undefined): TestedSkill | undefined {
  const skills = (join.skills ?? []) as readonly Frame[];
  const skill = given === undefined ? skills[0] : skills.find(({ name }) => name === given.name);
  if (given !== undefined && skill === undefined) {
    throw new BrokenRule('C1', `Its \`join\` has no skill ${given.name}.`);
  }
  if (skill === undefined) return undefined;

  if (skill.state) {
    throw new AmpError(
      'AMP-1502',
      `The kit cannot test ${skill.name}, because it has a state. Name another skill with --skill.`,
    );
  }
  if (given === undefined && skill.input) {
    throw new AmpError('AMP-1502', `The skill ${skill.name} takes an object, so give --skill and --input.`);
  }
  return { name: String(skill.name), input: given?.input ?? 'test', isStream: skill.stream === true };
}

function callSkill(run: TeamRun, { name, input, isStream }: TestedSkill): Promise<unknown> {
  return step(run, 'T1', async () => {
    const [skill, caller] = await Promise.all([
      declareSkill(run, name),
      startKitAgent(run, { name: 'kit-caller' }),
    ]);
    const terms = { timeoutMs: run.observer.timeoutMs, signal: run.observer.signal };
    const target = skill as never;
    const value = input as never;
    return isStream
      ? Array.fromAsync(caller.stream(target, value, terms))
      : caller.call(target, value, terms);
  });
}

/** Sends a call of the node again, under an id that the node does not know. */
function inject({ proxy, observer }: TeamRun, call: Frame): string {
  const id = `${injectedPrefix}${observer.frames.node.length}`;
  const frame = { ...call, id };
  observer.addFrame('node', frame);
  proxy.inject(frame);
  return id;
}

/** Takes the frames about injected calls, and gives each call within them this reply. */
function answerForNode({ proxy }: TeamRun, reply: object): () => void {
  const isInjected = (id: unknown) => String(id).startsWith(injectedPrefix);

  return proxy.intercept(({ type, id, within }) => {
    if (type === 'call' && isInjected(within)) proxy.inject({ type: 'call_reply', id, ...reply });
    return isInjected(type === 'call' ? within : id);
  });
}

function listReplies({ observer }: TeamRun, id: unknown): readonly Frame[] {
  return observer.frames.agent.filter((frame) => frame.type === 'call_reply' && frame.id === id);
}

function expectReply(run: TeamRun, rule: RuleId, id: unknown): Promise<Frame> {
  return run.observer.expect(rule, `It sent no \`call_reply\` for ${id}`, () => listReplies(run, id)[0]);
}

/** Repeats a call in which the agent has thought, and now refuses the thought. */
async function testThinking(run: TeamRun, calls: readonly Frame[]): Promise<void> {
  const thoughts = run.observer.frames.agent.filter(({ method }) => method === 'think');
  const hasThought = ({ id }: Frame) => thoughts.some(({ within }) => within === id);

  const unannounced = calls.find((call) => listReplies(run, call.id)[0]?.spent && !hasThought(call));
  if (unannounced !== undefined) {
    throw new BrokenRule(
      'T2',
      `Its reply to \`${unannounced.method}\` has \`spent\`, but it sent no \`think\` with \`within\`.`,
    );
  }
  const thinking = calls.find(hasThought);
  if (thinking === undefined) return;

  const stop = answerForNode(run, { error: usedUp });
  const id = inject(run, thinking);
  const { spent } = await expectReply(run, 'T2', id);
  if (spent) throw new BrokenRule('T2', 'It reported `spent` although its `think` was refused.');
  stop();
  run.pass('T2');
}

async function testCancellation(run: TeamRun, call: Frame): Promise<void> {
  const id = inject(run, call);
  run.proxy.inject({ type: 'call_cancel', id });
  await expectReply(run, 'T3', id);

  // A cancellation can cross the reply.
  run.proxy.inject({ type: 'call_cancel', id });
}

/** `onStart` may run for as long as the agent does. */
async function expectOneReplyEach(run: TeamRun): Promise<void> {
  const calls = run.observer.frames.node.filter(
    ({ type, method }) => type === 'call' && method !== 'onStart',
  );

  for (const { id } of calls) {
    await expectReply(run, 'T1', id);
    if (listReplies(run, id).length > 1) throw new BrokenRule('T1', `It sent two replies for ${id}.`);
  }
}
