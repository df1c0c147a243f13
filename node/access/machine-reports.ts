/**
 * Collects what other machines tell only trusted ones, with the protocol `/amp/<mesh>/access/1`: their rules and
 * expectations, or their agents' work.
 */
import * as z from 'zod';
import type { NodeId } from '../../protocol/brand.ts';
import type { Libp2pTransport } from '../adapters/libp2p-transport-types.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { type AccessFacts, type Machines, readAccessFacts } from './access-facts.ts';
import { readLine, writeLine } from './senders.ts';

/** Adds what only the machine's files know. */
export type DescribeAccess = (facts: AccessFacts) => Promise<object>;

/** With `work`, it asks for the work of these agents, or else for the failing skills. */
const requestSchema = z.object({ work: z.object({ names: z.array(z.string()).optional() }).optional() });
export type ReportRequest = z.infer<typeof requestSchema>;

export interface MachineReport {
  readonly machine: string;
  /** Unchecked. It is absent if there is a `problem`. */
  readonly report?: unknown;
  readonly problem?: string;
}

export interface ReportComponents {
  readonly peer: MeshPeer;
  readonly transport: Libp2pTransport;
  readonly mesh: Machines;
  readonly observability: {
    readonly work: { report(names: readonly string[] | undefined, isForOthers: boolean): unknown };
    problems(): unknown;
  };
}

const limits = { timeoutMs: 10_000, bytesMax: 2 ** 20 } as const;
const askedAtOnce = 64;

/** Returns the function that asks other machines, by default all. */
export async function openMachineReports(
  { peer, transport, mesh, observability }: ReportComponents,
  meshId: string,
  describe: DescribeAccess = async ({ parts }) => ({ resources: parts }),
) {
  const protocol = `/amp/${meshId}/access/1`;
  const isTrusted = (node: string) => peer.tokens.identities.mayMachine(node, 'administer');

  await transport.handleStream(protocol, (stream, from) => {
    const answer = async () => {
      if (!isTrusted(from)) throw new Error('not trusted');
      const { work } = requestSchema.parse(await readLine(stream, limits));
      const report = work
        ? { skills: observability.work.report(work.names, true), problems: observability.problems() }
        : await describe(readAccessFacts(peer, mesh)).catch((error: Error) => ({ problem: error.message }));
      writeLine(stream, report);
      await stream.close();
    };
    answer().catch((error: Error) => stream.abort(error));
  });

  async function ask(node: string, request: ReportRequest): Promise<MachineReport> {
    const machine = mesh.nameOf(node) ?? node;
    if (!isTrusted(peer.self)) return { machine, problem: 'it tells only trusted machines' };
    try {
      const stream = await transport.openStream(
        node as NodeId,
        protocol,
        AbortSignal.timeout(limits.timeoutMs),
      );
      writeLine(stream, request);
      const report = await readLine(stream, limits).finally(
        () => stream.status === 'open' && stream.abort(new Error('done')),
      );
      return { machine, report };
    } catch {
      return { machine, problem: 'it is offline' };
    }
  }

  return async (
    request: ReportRequest = {},
    nodes = mesh.listMembers(),
  ): Promise<readonly MachineReport[]> => {
    const pending = [...new Set(nodes)].filter((node) => node !== peer.self).values();
    const reports: MachineReport[] = [];
    const work = async () => {
      for (const node of pending) reports.push(await ask(node, request));
    };
    await Promise.all(Array.from({ length: askedAtOnce }, work));
    return reports.sort((a, b) => a.machine.localeCompare(b.machine));
  };
}
