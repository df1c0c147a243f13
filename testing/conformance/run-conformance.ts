/** Starts a private node and the tested agent's process, and tests the agent against the rules of the protocol. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectAgent, createAgentKey, waitFor, within } from '../../client/connection/index.ts';
import { startNode } from '../../node/start-node.ts';
import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { type Frame, startAgentProxy } from './agent-proxy.ts';
import { Observer } from './observer.ts';
import { appliesTo, BrokenRule, type Role, type RuleId, rules } from './rules.ts';
import { requestOffer } from './scripted-job.ts';
import { testMember, testPlainWorker, untilDiscovered } from './test-agent.ts';
import { type TestedSkill, testSkill } from './test-skill.ts';
import { type TeamRun, testBallot, testBid } from './test-team.ts';
import { testThinAgent } from './test-thin.ts';

export interface ConformanceInit {
  readonly command: readonly string[];
  /** @default the text of the agent's first capability */
  readonly request?: string | undefined;
  /** The agent is a plain worker, not a team member. */
  readonly isPlain: boolean;
  /** Tests this typed skill, and no job. */
  readonly skill?: TestedSkill | undefined;
  /** Also tests a bid for that skill, and a ballot. For a thin agent, these tests always run. */
  readonly isInTeam?: boolean;
  /** How long to wait for each expected message. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly onPass: (rule: RuleId) => void;
  readonly onFrame: (from: 'agent' | 'node', frame: Frame) => void;
}

export interface ConformanceReport {
  readonly ok: boolean;
  /** Unknown until the agent has made an offer. */
  readonly role?: Role;
  readonly passed: readonly RuleId[];
  /** The run stops at the first broken rule. */
  readonly broken?: { readonly rule: RuleId; readonly text: string; readonly detail: string };
  readonly untested: readonly RuleId[];
  /** The end of what the agent's process printed. */
  readonly output: string;
}

const outputCharsMax = 2_000;
/** After SIGTERM, the agent has this long to exit. */
const exitMs = 2_000;
/** Starting may include compiling, as with `go run` or `cargo run`. */
const startMsMin = 60_000;

export async function runConformance(init: ConformanceInit): Promise<ConformanceReport> {
  const observer = new Observer(init.timeoutMs);
  init.signal.addEventListener('abort', () => observer.abort(init.signal.reason));
  const endings: (() => unknown)[] = [];
  const passed = new Set<RuleId>();
  let role: Role | undefined = init.skill && (init.skill.isStream ? 'stream' : 'skill');
  let output = '';
  const isApplicable = (id: RuleId) => appliesTo(rules[id], role, init.isInTeam);

  function pass(...ids: RuleId[]): void {
    observer.signal.throwIfAborted();
    for (const id of ids.filter(isApplicable)) {
      passed.add(id);
      init.onPass(id);
    }
  }

  async function test(): Promise<void> {
    const mesh = await startMesh(init, observer, endings);
    endings.push(
      startProcess(init.command, mesh.env, observer, (text) => {
        output = `${output}${text}`.slice(-outputCharsMax);
      }),
    );
    const did = await expectJoin(observer);
    const head = { ...mesh, observer, endings, did, pass };
    if (mesh.proxy.isThin) {
      role = 'thin';
      return testThinAgent({ ...head, query: init.request ?? '' }, init.skill);
    }

    const capability = await expectCapability(observer);
    const run: TeamRun = { ...head, query: init.request ?? capability };
    for (const agent of [run.requester, run.lead]) {
      agent.on('message', (message) => message.from === did && observer.addMessage(message));
    }
    await untilDiscovered(run);
    pass('C1');
    if (init.skill !== undefined) {
      await testSkill(run, init.skill);
      if (init.isInTeam && !init.skill.isStream) await testBid(run, init.skill);
      if (init.isInTeam) await testBallot(run);
      return;
    }

    const offer = await requestOffer(run, 'J1');
    role = offer.role;
    if (role === 'plain' && !init.isPlain) {
      throw new BrokenRule('J1', 'Its offer has no `provides`. To test a plain worker, use --plain.');
    }
    if (role !== 'plain' && init.isPlain) {
      throw new BrokenRule('J1', 'Its offer has `provides`, so it is no plain worker. Omit --plain.');
    }
    pass('J1');
    await (role === 'plain' ? testPlainWorker(run) : testMember(run, offer));
  }

  let broken: ConformanceReport['broken'];
  const testing = test();
  try {
    // A failure that the observer finds ends the run, whatever the current step waits for.
    await waitFor({ signal: observer.signal }, (resolve, reject) => {
      testing.then(resolve, reject);
      return [];
    });
  } catch (error) {
    if (!(error instanceof BrokenRule)) throw error;
    passed.delete(error.rule);
    broken = { rule: error.rule, text: rules[error.rule].text, detail: error.message };
  } finally {
    observer.abort(new Error('the test run is over'));
    // An interrupt may come while the mesh is still starting.
    await within(Promise.allSettled([testing]), init.timeoutMs);
    for (const end of endings.reverse()) await end();
  }
  const untested = (Object.keys(rules) as RuleId[]).filter(
    (id) => isApplicable(id) && !passed.has(id) && id !== broken?.rule,
  );
  return {
    ok: broken === undefined,
    ...(role && { role }),
    passed: [...passed],
    ...(broken && { broken }),
    untested,
    output,
  };
}

/** One node on loopback that no other node can find, its proxy, and the two agents that the script plays. */
async function startMesh(init: ConformanceInit, observer: Observer, endings: (() => unknown)[]) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-conformance-'));
  endings.push(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));
  const node = await startNode({
    name: 'conformance',
    mesh: 'conformance',
    data: join(folder, 'node'),
    swarmKey: '',
    host: ['127.0.0.1'],
    port: 0,
    hosts: [],
    origins: [],
    listen: ['/ip4/127.0.0.1/tcp/0'],
    announce: [],
    bootstrap: [],
    mdns: false,
    relay: false,
    blobBytesMax: 2 ** 26,
    messagesPerSecondMax: 2_000,
    wakeThreshold: 0,
    loadThinAgents: async () => (await import('../../client/thin/index.ts')).startThinAgent,
    onFatal: (error) => observer.abort(error),
  });
  endings.push(() => node.stop());
  const proxy = await startAgentProxy(node.agentUrl, {
    onFrame(from, frame) {
      init.onFrame(from, frame);
      observer.addFrame(from, frame);
    },
    onWrongSubprotocol: () => observer.fail('C1', 'It connected without the subprotocol.'),
  });
  endings.push(proxy.close);
  const address = { url: node.agentUrl, token: node.agentToken };
  async function connect(name: string) {
    const agent = await connectAgent({
      nodes: [address],
      name,
      key: await createAgentKey(),
    });
    endings.push(agent.close);
    return agent;
  }
  const env = {
    AMPMESH_NODE: proxy.agentUrl,
    AMPMESH_TOKEN: node.agentToken,
    AMPMESH_HOME: join(folder, 'home'),
  };
  return {
    node: address,
    proxy,
    env,
    requester: await connect('kit-requester'),
    lead: await connect('kit-lead'),
  };
}

/** Returns a function that ends the process and its children. */
function startProcess(
  [program, ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  observer: Observer,
  onOutput: (text: string) => void,
) {
  observer.signal.throwIfAborted();
  const hasGroups = process.platform !== 'win32';
  const child = spawn(program!, args, {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: hasGroups,
  });
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', onOutput);
  child.on('error', (cause) =>
    observer.abort(new AmpError('AMP-1502', `"${program}" cannot be started: ${cause.message}.`, {}, cause)),
  );
  child.on('close', (code, signal) =>
    observer.fail(observer.current, `Its process ended with ${signal ?? `exit code ${code}`}.`),
  );

  function kill(signal: NodeJS.Signals): void {
    try {
      process.kill(hasGroups ? -child.pid! : child.pid!, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }

  return async () => {
    if (child.pid === undefined) return;
    kill('SIGTERM');
    if (child.exitCode === null && child.signalCode === null) await within(once(child, 'exit'), exitMs);
    kill('SIGKILL');
  };
}

async function expectJoin(observer: Observer): Promise<Did> {
  const { node } = observer.frames;
  const startMs = Math.max(startMsMin, observer.timeoutMs);
  const welcome = await observer.expect(
    'C1',
    'It did not join the node in AMPMESH_NODE',
    () => node.find(({ type }) => type === 'welcome'),
    startMs,
  );
  return welcome.did as Did;
}

function expectCapability(observer: Observer): Promise<string> {
  return observer.expect('C1', 'It announced no capability', () =>
    observer.frames.agent
      .flatMap((frame) => frame.capabilities ?? frame.capability ?? [])
      .map((capability): unknown => fieldsOf(capability).text)
      .find((text) => typeof text === 'string'),
  );
}
