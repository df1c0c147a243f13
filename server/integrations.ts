/** The HTTP integrations of a complete node: MCP, A2A, the OpenAI API and the web UI. An ordinary agent represents each caller. */
import type { IntegrationHandler, IntegrationHost, Integrations } from '../node/http/integrations.ts';

/** Returns the request handlers. The code of each is loaded at its first request. */
export async function openIntegrations(host: IntegrationHost): Promise<Integrations> {
  const callers = (await import('./callers/callers.ts')).openCallers(host);
  let closePage: (() => unknown) | undefined;
  return {
    mcp: atFirstCall(async () => (await import('./mcp/http.ts')).openMcpIntegration(callers)),
    a2a: atFirstCall(async () => (await import('./a2a/http.ts')).openA2aIntegration(callers, host)),
    openai: atFirstCall(async () =>
      (await import('./openai/shared-models.ts')).withSharedModels(
        host.models,
        atFirstCall(async () => (await import('./openai/http.ts')).openOpenAiIntegration(callers)),
      ),
    ),
    skills: atFirstCall(async () => (await import('./skills/http.ts')).openSkillsIntegration(callers, host)),
    sources: atFirstCall(async () =>
      (await import('./sources/http.ts')).openSourcesIntegration(callers, host.agentUrl),
    ),
    lead: atFirstCall(async () => (await import('./callers/own-lead.ts')).openLeadIntegration(callers, host)),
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
