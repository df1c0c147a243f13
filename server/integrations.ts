/**
 * Doors: ways into the mesh for programs that speak another protocol. Behind each stands an ordinary agent of `client/`.
 * `mcp/` serves assistants, `install/` writes their settings, `a2a/` serves A2A callers, and `members/` makes a
 * command, a coding agent or an A2A agent work for the mesh.
 *
 *   await startNode({ ...settings, openDoors });
 */
import type { IntegrationHandler, IntegrationHost, Integrations } from '../node/http/integrations.ts';

/** A door's code is loaded at its first call. */
export async function openIntegrations(host: IntegrationHost): Promise<Integrations> {
  const callers = (await import('./callers/callers.ts')).openCallers(host);
  let closePage: (() => unknown) | undefined;
  return {
    mcp: atFirstCall(async () => (await import('./mcp/http.ts')).openMcpIntegration(callers)),
    a2a: atFirstCall(async () => (await import('./a2a/http.ts')).openA2aIntegration(callers, host)),
    pageFiles: atFirstCall(async () => (await import('./web-api/files.ts')).openPageFiles()),
    page: atFirstCall(async () =>
      (await import('./web-api/routes.ts')).openPageIntegration(callers, host, (end) => (closePage = end)),
    ),
    async close() {
      await closePage?.();
      await callers.close();
    },
  };
}

function atFirstCall(open: () => Promise<IntegrationHandler>): IntegrationHandler {
  let integration: Promise<IntegrationHandler> | undefined;
  return async (request, response) => {
    integration ??= open();
    return (await integration)(request, response);
  };
}
