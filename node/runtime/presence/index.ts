/**
 * Presence: local agents and their connections, and the signed records of which node each remote agent is attached to.
 */
export { agentsBucket } from './agent-rows.ts';
export { reportRefusal, sendAccepted, sendDecisionEvent, sendError, sendFailure } from './answer-agent.ts';
export { createAttachmentValidator } from './attachment-bytes.ts';
export type { AttachmentService } from './attachment-service.ts';
export { findClockProblem } from './clock-problem.ts';
export {
  type AgentLink,
  type Attached,
  attachmentBytes,
  type LocalAgent,
  type LocalAgents,
  type Speaker,
  sessionKeysBucket,
} from './local-agents.ts';
export { encodeProbe, livenessTickMs, type NodeLiveness } from './node-liveness.ts';
export { findOperatorAgent } from './operator-agent.ts';
export { type LocationListener, PresenceModule } from './presence-module.ts';
export { aboutOf, renderError } from './render-error.ts';
