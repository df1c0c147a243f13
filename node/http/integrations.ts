/** Where other protocols and the page attach to a node. Whoever starts the node brings them; they are loaded at their first call. */
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Request, Response } from 'express';
import { agentPath } from '../gateway/gateway.ts';
import type { Insight } from '../observability/index.ts';
import type { doorRoutes } from '../permissions/integration-operations.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

/** Answers a request whose token was checked; what it gives is in `response.locals.access`. */
export type Door = (request: Request, response: Response) => Promise<void>;
export type DoorName = (typeof doorRoutes)[keyof typeof doorRoutes]['door'];
export type Doors = Readonly<Record<DoorName, Door>> & { close(): Promise<void> };

/** What doors know of their node. */
export interface DoorHost {
  readonly data: string;
  readonly mesh: string;
  readonly webhooks?: readonly string[];
  readonly agentFolder?: string;
  readonly insight: Insight;
  /** The node's own socket, as this machine reaches it. */
  readonly agentUrl: string;
  onProblem(problem: unknown): void;
}

export type OpenDoors = (host: DoorHost) => Promise<Doors>;

export function holdDoors(
  {
    openDoors,
    ...host
  }: Omit<DoorHost, 'agentUrl' | 'onProblem'> & { readonly openDoors?: OpenDoors | undefined },
  events: MeshPeer['events'],
  servers: () => readonly Server[],
) {
  const onProblem = (problem: unknown) => events.note({ kind: 'door-problem', reason: String(problem) });
  let doors: Promise<Doors> | undefined;
  return {
    door:
      (name: DoorName): Door =>
      async (request, response) => {
        if (openDoors === undefined)
          return void response.status(404).json({
            error: `Only a node that "ampmesh node" started ${name.startsWith('page') ? 'has a page' : `speaks ${name}`}.`,
          });
        doors ??= openDoors({ ...host, agentUrl: ownUrl(servers()), onProblem });
        return (await doors)[name](request, response);
      },
    // Doors that could not be opened said so to their callers.
    close: async () => (await doors?.catch(() => undefined))?.close(),
  };
}

const loopbackOf: Readonly<Record<string, string>> = {
  '0.0.0.0': '127.0.0.1',
  '127.0.0.1': '127.0.0.1',
  '::': '::1',
  '::1': '::1',
};

/** By loopback where the node listens there: its guard always knows that name. */
function ownUrl(servers: readonly Server[]): string {
  const bound = servers.map((server) => server.address() as AddressInfo);
  const { address, port } = bound.find((one) => one.address in loopbackOf) ?? bound[0]!;
  const host = loopbackOf[address] ?? address;
  return `ws://${host.includes(':') ? `[${host}]` : host}:${port}${agentPath}`;
}
