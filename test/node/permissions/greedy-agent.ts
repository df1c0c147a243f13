/**
 * A program gone wrong, for `quotas.long.test.ts`: it takes all that its node gives, of every kind at once, and
 * goes on asking when it is refused. It ends with the test that forked it.
 */
import { createHash, randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { type AgentSocket, joinAgent } from '../gateway/agent-socket.ts';

export interface GreedyInit {
  readonly node: { readonly agentUrl: string; readonly httpUrl: string; readonly agentToken: string };
  /** For mail, claims, approvals, capabilities, connections and files, in turn; one may serve all. */
  readonly tokens: readonly string[];
  /** An agent that does not fetch its mail. */
  readonly absent: string;
  /** Between an answer and the next request of the same kind. */
  readonly stepMs: number;
}

process.once('disconnect', () => process.exit());
const { node, tokens, absent, stepMs } = JSON.parse(process.argv[2]!) as GreedyInit;
const tokenOf = (kind: number) => tokens[kind % tokens.length]!;
const filler = 'x'.repeat(30_000);

async function repeat(step: (count: number) => Promise<unknown>): Promise<void> {
  for (let count = 0; ; count += 1) {
    await step(count);
    await pause(stepMs);
  }
}

function say(agent: AgentSocket, message: object): Promise<unknown> {
  agent.say(message);
  agent.say({ type: 'ping' });
  return agent.next(({ type }) => type === 'pong');
}

function call(path: string, token: string, init: RequestInit = {}): Promise<unknown> {
  const answer = fetch(`${node.httpUrl}${path}`, { ...init, headers: { authorization: `Bearer ${token}` } });
  return answer.then((response) => response.text()).catch(() => undefined);
}

// Under many names, to get past what is counted for each agent.
const selves: AgentSocket[] = [];
for (let at = 0; at < 28; at += 1) {
  selves.push(await joinAgent(node, `greedy-${at}`, { token: tokenOf(at < 8 ? Math.min(at, 2) : 3) }));
}

await Promise.all([
  repeat(() => say(selves[0]!, { type: 'question', to: absent, content: filler + filler })),
  repeat((count) =>
    say(selves[1]!, {
      type: 'claim',
      space: 'commons',
      claim: {
        id: `c${count}`,
        type: 'hypothesis',
        text: `Claim ${count}`,
        subject: `s${count}`,
        predicate: 'is',
        value: filler,
      },
    }),
  ),
  repeat((count) => say(selves[2 + (count % 6)]!, { type: 'escalate', question: `May I, ${count}?` })),
  repeat((count) =>
    say(selves[8 + (count % 20)]!, {
      type: 'announce',
      capability: { capability: `c${count}`, text: `Sells thing ${count}` },
    }),
  ),
  repeat((count) => joinAgent(node, `greedy-more-${count}`, { token: tokenOf(4) }).catch(() => undefined)),
  repeat(() => call('/agents', randomBytes(32).toString('hex'))),
  repeat(() => {
    const body = randomBytes(256 * 1024);
    return call(`/blobs/${createHash('sha256').update(body).digest('hex')}`, tokenOf(5), {
      method: 'PUT',
      body,
    });
  }),
]);
