/** The recent output of a host's replicas, and the call that fetches it from another machine. */
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { isProofFor, type Proof, proofSchema } from '../plan/pass.ts';

const skill = 'amp:deploy-logs';
/** The most log lines that are kept for each deployment. The service's own log has the older lines. */
const linesMax = 1_000;
const timeoutMs = 10_000;

const requestSchema = z.object({
  name: z.string(),
  after: z.number(),
  count: z.int().min(0),
  proofs: z.array(proofSchema).max(100),
});
const linesSchema = z
  .array(
    z.object({
      number: z.number(),
      atMs: z.int().min(0).max(8e15),
      version: z.int().optional(),
      text: z.string(),
    }),
  )
  .max(linesMax);
export type LogLine = z.infer<typeof linesSchema>[number];

/**
 * Returns a function that records a line.
 * @param listReaders the DIDs whose holders may read a deployment's log. They have its secrets anyway.
 */
export function serveLogs(agent: Agent, listReaders: (name: string) => readonly string[]) {
  const logs = new Map<string, LogLine[]>();
  // A follower's cursor stays valid across a restart.
  let number = Date.now() * 1_000;
  agent.calls.serve(skill, ({ from, value }) => {
    const { name, after, count, proofs } = requestSchema.parse(value);
    const readers = listReaders(name);
    if (!proofs.some((proof) => readers.includes(proof.did) && isProofFor(proof, agent.mesh, from))) {
      throw new Error('only the deployer and the hosts of a deployment may read its log');
    }
    const lines = (logs.get(name) ?? []).filter((line) => line.number > after);
    return lines.slice(Math.max(0, lines.length - count));
  });
  return (name: string, text: string, version?: number): void => {
    if (!logs.has(name)) logs.set(name, []);
    const line = {
      number: ++number,
      atMs: Date.now(),
      text: text.toWellFormed(),
      ...(version && { version }),
    };
    const kept = logs.get(name)!;
    kept.push(line);
    if (kept.length > linesMax) kept.shift();
  };
}

/** Returns the last `count` lines whose number is above `after`. @throws AmpError if the host refuses or does not answer */
export async function fetchLogs(
  agent: Agent,
  host: string,
  value: {
    readonly name: string;
    readonly after: number;
    readonly count: number;
    readonly proofs: readonly Proof[];
  },
): Promise<LogLine[]> {
  const replicas = () => [{ did: host as Agent['did'] }];
  return linesSchema.parse(await agent.calls.call({ skill, value, timeoutMs }, { replicas }));
}
