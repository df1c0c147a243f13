/** The steps of a test run. Each step throws `BrokenRule`, or reports the rules that the agent has passed. */
import { sleep } from '../../client/connection/index.ts';
import { ask, decide } from '../../client.ts';
import { readJobMessage } from '../../protocol/job/messages.ts';
import { coordinate } from '../../protocol/job/roles.ts';
import { teamAnswer } from '../../protocol/job/team.ts';
import type { AgentProxy } from './agent-proxy.ts';
import { BrokenRule, type RuleId } from './rules.ts';
import { type ReceivedOffer, requestOffer, ScriptedJob, type Setup } from './scripted-job.ts';

export interface TestRun extends Setup {
  readonly proxy: AgentProxy;
  pass(...ids: RuleId[]): void;
}

const ampleGrant = { tokens: 200_000, calls: 50 };
const tinyGrant = { tokens: 1, calls: 1 };
const spendingKinds = ['tokens', 'cost', 'calls'] as const;
/** A busy machine may delay the renewal of an intention by this much. */
const renewalSlackMs = 2_000;
/** The node's limit. */
const intentionMsMax = 30_000;
const discoveryPollMs = 100;

/** Waits until discovery finds the agent. No event reports that, so it polls. */
export async function untilDiscovered({ observer, requester, did, query }: Setup): Promise<void> {
  for (
    const endMs = Date.now() + observer.timeoutMs;
    Date.now() < endMs;
    await sleep(discoveryPollMs, observer.signal)
  ) {
    const found = await requester.discover([query], { similarityMin: 0 });
    if (found.some(({ hits }) => hits.some(({ agent }) => agent === did))) return;
  }
  throw new BrokenRule('C1', `Discovery finds no capability of it for "${query}".`);
}

export async function testPlainWorker(run: TestRun): Promise<void> {
  await offerAfterUnknownMessages(run);
  await offerAfterReconnecting(run);
  const { contributions, unmet } = await runRealJob(run, 'P1');
  if (contributions.length === 0) {
    throw new BrokenRule('P1', `The job got no result. ${unmet[0]?.reason ?? ''}`.trim());
  }
  run.pass('P1', 'J2', 'C2');
}

export async function testMember(run: TestRun, offer: ReceivedOffer): Promise<void> {
  const job = await startJob(run, offer);
  run.pass('J3', 'W1');
  await testWork(run, job);
  if (offer.role === 'bidder') await expectEndOfSubtask(run, 'result');
  // A second delivery of the message that started the work. The later steps give the agent time to react to it.
  const trigger = run.observer.frames.node.findLast(({ type, space }) =>
    offer.role === 'bidder' ? type === 'award' : type === 'broadcast' && space === job.space.id,
  );
  run.proxy.inject({ ...trigger, delivery: { redelivered: true } });
  await testRevision(run, job);
  if (offer.role === 'bidder') await testVote(run, job).then(() => testReview(run, job));
  await expectGrantsReturned(run, job);
  await testTotal(run, job);
  if (job.work.some((id) => job.listContributions(id).length > 1)) {
    throw new BrokenRule('C5', `It repeated its work when the \`${trigger?.type}\` was delivered again.`);
  }
  run.pass('C5', 'B2');
  await job.end();
  await testTinyGrant(run, await startJob(run, await offerAfterUnknownMessages(run)));
  await testRefusedGrant(run, await startJob(run, await offerAfterReconnecting(run)), offer);
  await testRealJob(run, offer);
  run.pass('J2', 'C2');
}

async function startJob(run: TestRun, offer: ReceivedOffer): Promise<ScriptedJob> {
  const job = new ScriptedJob(run, offer);
  await job.start();
  return job;
}

/** The grant is held back, which makes even an instant agent wait, and so send heartbeats. */
async function testWork({ observer, pass }: TestRun, job: ScriptedJob): Promise<void> {
  const isEarly = () => job.work.some((id) => job.listContributions(id).length > 0);
  async function expectWhileWaiting<T>(
    rule: RuleId,
    missing: string,
    find: () => T | undefined,
    timeoutMs?: number,
  ) {
    await observer.expect(rule, missing, () => isEarly() || find(), timeoutMs);
    if (isEarly()) throw new BrokenRule('B1', 'It posted its contribution before it had a grant.');
    return find()!;
  }
  const listHeartbeats = () =>
    job
      .list('intention', 'space')
      .filter(({ value }) => value.forMs !== 0 && value.about.some((id) => job.work.includes(id)));
  await expectWhileWaiting(
    'B1',
    'It sent the requester no `wantsGrant`',
    () => job.list('wantsGrant', 'requester')[0],
  );
  const first = await expectWhileWaiting(
    'W3',
    `It posted no intention about "${job.work[0]}"`,
    () => listHeartbeats()[0],
  );
  const { at } = first.message;
  const lastsMs = Math.min(intentionMsMax, first.value.forMs ?? (first.value.untilMs ?? at) - at);
  await expectWhileWaiting(
    'W3',
    'It did not renew its intention',
    () => listHeartbeats()[1],
    lastsMs + renewalSlackMs,
  );
  pass('B1', 'W3');
  job.grant(() => ampleGrant);
  for (const id of job.work) {
    await observer.expect(
      'W2',
      `It posted no contribution that meets "${id}"`,
      () => job.listContributions(id)[0],
    );
  }
  pass('W2');
}

async function expectEndOfSubtask({ observer }: TestRun, type: 'result' | 'failure'): Promise<void> {
  const award = observer.frames.node.findLast((frame) => frame.type === 'award');
  const end = await observer.expect('W4', `It sent the lead no \`${type}\` for the awarded task`, () =>
    observer.received.find(
      (message) => message.type === type && 'task' in message && message.task === award?.task,
    ),
  );
  const { fencing } = end as { fencing?: number };
  if (fencing !== award?.fencing) {
    throw new BrokenRule(
      'W4',
      `Its \`${type}\` has the fencing number ${fencing}, and the award had ${award?.fencing}.`,
    );
  }
}

async function testRevision({ observer, pass }: TestRun, job: ScriptedJob): Promise<void> {
  const { id } = job.listContributions(job.work[0]!)[0]!;
  const content = 'Please add one more detail.';
  const review = await job.leadSpace.post({
    type: 'review',
    of: id,
    parent: id,
    verdict: 'change',
    content,
    ext: { judged: true },
  });
  await observer.expect(
    'W5',
    'It neither revised its contribution nor gave up',
    () =>
      job.messages.some((message) => message.type === 'revise' && message.supersedes === id) ||
      job.list('gaveUp', 'space').some(({ value }) => value.about.includes(review)),
  );
  pass('W5');
}

async function testVote({ observer, lead, did, query, pass }: TestRun, job: ScriptedJob): Promise<void> {
  const question = `Which answer is right? (job ${job.space.id}) ${query.slice(0, 500)}`;
  const labels = ['first answer', 'second answer'];
  const choice = 'second answer';
  const options = labels.map((label) => ({ label, evidence: [{ by: lead.name, text: label }] }));
  const vote = { question, rule: 'approval' as const, voters: [lead.did, did] };
  await job.postAsLead({
    team: { poll: { ...vote, options, decided: { [did]: choice }, isConflict: false } },
  });
  // The lead does not vote, because only the agent's vote matters. The decision ends with the run.
  decide(lead, job.space.id, {
    ...vote,
    options: labels,
    topic: { kind: 'job', id: job.space.id },
    deadlineMs: 2 * observer.timeoutMs,
    signal: observer.signal,
  }).catch(() => undefined);
  const cast = await observer.expect('W6', 'It did not vote', () =>
    observer.frames.agent.find(({ type }) => type === 'vote'),
  );
  if (String(cast.choice) !== choice) {
    throw new BrokenRule('W6', `It voted for ${JSON.stringify(cast.choice)} instead of "${choice}".`);
  }
  pass('W6');
}

async function testReview({ observer, pass }: TestRun, job: ScriptedJob): Promise<void> {
  await job.postAsLead({ team: { outcome: { missing: [], sources: [] } } });
  const draft = await job.leadSpace.post({
    type: 'proposal',
    content: 'This is the lead’s answer.',
    meets: [teamAnswer.id],
  });
  await observer.expect('W7', 'It did not review the answer', () =>
    job.messages.some(
      (message) => message.type === 'review' && message.of === draft && message.ext?.judged === true,
    ),
  );
  pass('W7');
}

async function expectGrantsReturned({ observer }: TestRun, job: ScriptedJob): Promise<void> {
  const findSpent = (id: string) =>
    job.list('spent', 'requester').find(({ message }) => message.parent === id)?.value;
  await observer.expect('B2', 'It did not return a grant', () =>
    [...job.grants].every(([id, grant]) => grant === false || findSpent(id) !== undefined),
  );
  for (const [id, grant] of job.grants) {
    const excess = spendingKinds.find(
      (kind) => grant !== false && (findSpent(id)?.[kind] ?? 0) > (grant[kind] ?? Infinity),
    );
    if (excess !== undefined) {
      throw new BrokenRule(
        'B3',
        `It spent ${JSON.stringify(findSpent(id))} from a grant of ${JSON.stringify(grant)}.`,
      );
    }
  }
}

async function testTotal({ observer, pass }: TestRun, job: ScriptedJob): Promise<void> {
  await job.sendToAgent({ wantsTotal: true });
  const total = await observer.expect(
    'B5',
    'It sent the requester no `total`',
    () => job.list('total', 'requester')[0],
  );
  const isEarlier = (id: string) =>
    job.messages.findIndex((message) => message.id === id) < job.messages.indexOf(total.message);
  const reports = job.list('spent', 'requester').filter(({ message }) => isEarlier(message.id));
  for (const kind of spendingKinds) {
    const sum = reports.reduce((all, { value }) => all + (value[kind] ?? 0), 0);
    if (Math.abs(sum - (total.value[kind] ?? 0)) > 1e-6) {
      throw new BrokenRule(
        'B5',
        `Its total has ${total.value[kind] ?? 0} for "${kind}", and its reports add up to ${sum}.`,
      );
    }
  }
  pass('B5');
}

async function testTinyGrant(run: TestRun, job: ScriptedJob): Promise<void> {
  await job.sendToAgent({ fromTheFuture: { about: 1 } } as never);
  job.grant(() => (job.grants.size === 0 ? tinyGrant : false));
  await run.observer.expect(
    'B3',
    'With a grant of one token, it neither contributed nor gave up',
    () => job.listContributions(job.work[0]!)[0] ?? job.list('gaveUp', 'space')[0],
  );
  await expectGrantsReturned(run, job);
  run.pass('B3');
  await job.end();
}

async function testRefusedGrant(run: TestRun, job: ScriptedJob, { role }: ReceivedOffer): Promise<void> {
  job.grant(() => false);
  const hasWorked = () => job.work.some((id) => job.listContributions(id).length > 0);
  await run.observer.expect(
    'B4',
    `It posted no \`gaveUp\` about "${job.work[0]}" with \`budget: true\``,
    () =>
      hasWorked() ||
      job.list('gaveUp', 'space').some(({ value }) => value.budget && value.about.includes(job.work[0]!)),
  );
  if (hasWorked()) throw new BrokenRule('B4', 'It posted a contribution although its grant was refused.');
  run.pass('B4');
  if (role === 'bidder') await expectEndOfSubtask(run, 'failure');
  run.pass('W4');
  await job.end();
}

async function offerAfterUnknownMessages(run: TestRun): Promise<ReceivedOffer> {
  run.proxy.inject({ type: 'from_the_future', content: [1], about: { nested: true } });
  const offer = await requestOffer(run, 'C3', { fromTheFuture: [1] });
  run.pass('C3');
  return offer;
}

export async function reconnect({ observer, proxy, did }: TestRun): Promise<void> {
  const earlierCount = observer.frames.node.length;
  proxy.dropConnections();
  const welcome = await observer.expect('C4', 'It did not join again', () =>
    observer.frames.node.slice(earlierCount).find(({ type }) => type === 'welcome'),
  );
  if (welcome.did !== did) throw new BrokenRule('C4', 'It joined again with another identity.');
}

async function offerAfterReconnecting(run: TestRun): Promise<ReceivedOffer> {
  await reconnect(run);
  await untilDiscovered(run);
  const offer = await requestOffer(run, 'C4');
  run.pass('C4');
  return offer;
}

/** The last job has the real requester, and the agent as its only member. */
async function testRealJob(run: TestRun, { role }: ReceivedOffer): Promise<void> {
  const earlierCount = run.observer.received.length;
  const { contributions, end } = await runRealJob(run, role === 'bidder' ? 'L1' : 'W2');
  const notes = run.observer.received.slice(earlierCount).map(readJobMessage);
  if (contributions.length > 0 && !notes.some(({ wantsGrant }) => wantsGrant)) {
    throw new BrokenRule('B1', 'As the only member of a job, it contributed without a grant.');
  }
  if (role !== 'bidder') {
    if (contributions.length === 0) {
      throw new BrokenRule('W2', `A job of the real requester ended as "${end}" without its part.`);
    }
    return;
  }
  const isAnswered = contributions.some(({ meets }) => meets.includes(teamAnswer.id));
  if (isAnswered && !notes.some(({ intention }) => intention?.about.includes(coordinate))) {
    throw new BrokenRule('L1', 'It posted the answer without taking the lease.');
  }
  if (!isAnswered && !notes.some(({ gaveUp }) => gaveUp?.about.includes(teamAnswer.id))) {
    throw new BrokenRule(
      'L1',
      `As the only member it neither answered nor gave up. The job ended as "${end}".`,
    );
  }
  run.pass('L1');
}

function runRealJob({ observer, requester, did, query }: TestRun, rule: RuleId) {
  const { timeoutMs, signal } = observer;
  observer.current = rule;
  observer.allowOffer();
  const limits = {
    firstOfferMs: timeoutMs,
    silenceMs: timeoutMs,
    deadlineMs: 3 * timeoutMs,
    budget: ampleGrant,
  };
  return ask(requester, { query, only: [did], isPrivate: true, signal, ...limits }).catch((error: Error) => {
    throw new BrokenRule('J1', `A request that names the agent failed: ${error.message}`);
  });
}
