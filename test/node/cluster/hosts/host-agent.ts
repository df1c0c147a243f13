/**
 * The agent process of a test host. It runs beside the node with the host's clock, executes the test's commands and
 * reports results.
 */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { connectAgent, type Did } from '../../../../client.ts';

export type AgentReport =
  | { readonly call: number; readonly value?: unknown; readonly error?: string }
  | { readonly heard: string; readonly isAgain: boolean }
  | { readonly dead: readonly string[]; readonly reason: string };

const report = (what: AgentReport) => process.send?.(what);
const token = readFileSync(process.argv[2]!, 'utf8').trim();
const skill = 'Reads the gauges of pumps and valves';
const agent = await connectAgent({
  nodes: [{ url: 'ws://127.0.0.1:7700/amp/mesh', token }],
  name: hostname(),
  capabilities: [{ text: skill }],
  reconnectMs: 3_600_000,
});
agent.on(
  'message',
  ({ type, id, delivery }) =>
    type === 'proposal' && report({ heard: id, isAgain: delivery?.redelivered === true }),
);
agent.on('receipt', ({ level, ids, reason = '' }) => level === 'dead' && report({ dead: ids, reason }));

const calls = {
  send: (to: Did, bytes: number, ttlMs: number) => agent.propose('x'.repeat(bytes), { to, ttlMs }),
  /** Who is found by semantic search. */
  async find() {
    const { items } = await agent.query('discover', skill, { limit: 100 });
    return (items as { hits: { agent: Did }[] }[]).flatMap(({ hits }) => hits.map((hit) => hit.agent));
  },
  async get(path: string) {
    return (
      await fetch(`http://127.0.0.1:7700${path}`, { headers: { authorization: `Bearer ${token}` } })
    ).text();
  },
};
export type AgentCalls = typeof calls;

process.on('message', ([call, name, args]: [number, keyof AgentCalls, unknown[]]) =>
  Reflect.apply(calls[name], undefined, args).then(
    (value: unknown) => report({ call, value }),
    (error: unknown) => report({ call, error: String(error) }),
  ),
);
report({ call: 0, value: agent.did });
