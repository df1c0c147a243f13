/**
 * The mount point for the web UI and other protocols. The code that starts the node supplies them, and they load on
 * first use.
 */

import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Request, Response } from 'express';
import type { NodeAccessControl } from '../access/index.ts';
import { agentPath } from '../gateway/gateway.ts';
import type { ModelSharing } from '../model-sharing/index.ts';
import type { Observability } from '../observability/index.ts';
import type { integrationRoutes } from '../permissions/integration-operations.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

/** Answers a request whose token was checked; what it gives is in `response.locals.access`. */
export type IntegrationHandler = (request: Request, response: Response) => Promise<void>;
export type IntegrationName = (typeof integrationRoutes)[keyof typeof integrationRoutes]['integration'];
export type Integrations = Readonly<Record<IntegrationName, IntegrationHandler>> & { close(): Promise<void> };

/** The node information that integrations receive. */
export interface IntegrationHost {
  readonly data: string;
  readonly mesh: string;
  readonly webhooks?: readonly string[];
  readonly agentFolder?: string;
  readonly accessControl: NodeAccessControl;
  readonly observability: Observability;
  readonly models: ModelSharing;
  readonly agentToken: string;
  /** @see Guard.delegate */
  readonly delegate: (token: string) => string;
  /** The node's own socket, as this machine reaches it. */
  readonly agentUrl: string;
  onProblem(problem: unknown): void;
}

export type OpenIntegrations = (host: IntegrationHost) => Promise<Integrations>;

export function lazyIntegrations(
  {
    openIntegrations,
    ...host
  }: Omit<IntegrationHost, 'agentUrl' | 'onProblem'> & {
    readonly openIntegrations?: OpenIntegrations | undefined;
  },
  events: MeshPeer['events'],
  servers: () => readonly Server[],
) {
  const onProblem = (problem: unknown) => events.note({ kind: 'door-problem', reason: String(problem) });
  let integrations: Promise<Integrations> | undefined;
  return {
    integration:
      (name: IntegrationName): IntegrationHandler =>
      async (request, response) => {
        if (openIntegrations === undefined) {
          return void response.status(404).json({
            error: `This node was started from "ampmesh/node", which does not serve ${name.startsWith('page') ? 'the web UI' : name}. Use "ampmesh/server".`,
          });
        }
        integrations ??= openIntegrations({ ...host, agentUrl: ownUrl(servers()), onProblem }).catch(
          (error: unknown) => {
            // The cause, such as a full disk, may be gone at the next request.
            integrations = undefined;
            throw error;
          },
        );
        return (await integrations)[name](request, response);
      },
    // A failure to open was already reported to the requests that triggered it.
    close: async () => (await integrations?.catch(() => undefined))?.close(),
  };
}

const loopbackOf: Readonly<Record<string, string>> = {
  '0.0.0.0': '127.0.0.1',
  '127.0.0.1': '127.0.0.1',
  '::': '::1',
  '::1': '::1',
};

/** The node's own URL. It uses loopback if possible, which the host check always allows. */
function ownUrl(servers: readonly Server[]): string {
  const bound = servers.map((server) => server.address() as AddressInfo);
  const { address, port } = bound.find((address) => address.address in loopbackOf) ?? bound[0]!;
  const host = loopbackOf[address] ?? address;
  return `ws://${host.includes(':') ? `[${host}]` : host}:${port}${agentPath}`;
}
