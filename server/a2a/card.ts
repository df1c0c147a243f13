/** Agent cards, made of what agents announce right now. */
import { createHash } from 'node:crypto';
import type { AttachedAgent } from '../../client/connection/index.ts';
import { readProjectVersion } from '../../node/package-info.ts';
import { oneLine } from '../../protocol/models/fence.ts';

export interface CardInit {
  readonly name: string;
  readonly description: string;
  readonly url: string;
  /** The agents whose capabilities the card lists as skills. */
  readonly agents: readonly AttachedAgent[];
  readonly hasPush: boolean;
}

const version = readProjectVersion();
/** The input and output media types. Files of any type are accepted too. */
const modes = ['text/plain', 'application/json', '*/*'];

/**
 * Builds the A2A agent card as JSON. A skill's tags name the agents that have it; each agent also has a separate card.
 */
export function writeCard({ name, description, url, agents, hasPush }: CardInit): object {
  const announced = agents.flatMap((agent) => agent.capabilities.map((text) => ({ text, by: agent.name })));
  const skills = [...Map.groupBy(announced, ({ text }) => text)].map(([text, all]) => ({
    id: createHash('sha256').update(text).digest('hex').slice(0, 16),
    name: oneLine(text, 60),
    description: text,
    tags: all.map(({ by }) => by),
  }));
  return {
    name,
    description,
    version,
    supportedInterfaces: ['JSONRPC', 'HTTP+JSON'].map((protocolBinding) => ({
      url,
      protocolBinding,
      protocolVersion: '1.0',
    })),
    capabilities: { streaming: true, pushNotifications: hasPush },
    securitySchemes: { token: { httpAuthSecurityScheme: { scheme: 'Bearer' } } },
    securityRequirements: [{ schemes: { token: { list: [] } } }],
    defaultInputModes: modes,
    defaultOutputModes: modes,
    skills,
  };
}
