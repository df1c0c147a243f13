/** The built-in tokens, which are the same on every simulated node. */
import { type Access, agentAccess, operatorAccess } from '../../node/permissions/access.ts';

export const simulatedTokens = {
  agent: 'simulated',
  operator: 'simulated-operator',
  runner: 'simulated-runner',
} as const;

const runnerAccess: Access = { ...agentAccess, isRunner: true };

/** Any other token is that of agents. */
export function accessOfToken(token: string | undefined): Access {
  if (token === simulatedTokens.operator) return operatorAccess;
  return token === simulatedTokens.runner ? runnerAccess : agentAccess;
}

/** The URL and token of a simulated node. The `.invalid` domain never resolves to a real host (RFC 2606). */
export function addressOfPlace(place: number): { readonly url: string; readonly token: string } {
  return { url: `ws://n${place}.invalid/amp/mesh`, token: simulatedTokens.agent };
}
