/** Makes this process an agent host: it obeys a launcher's commands, and reports the agents' work. */

import type { Agent, CapabilityAnnouncement } from '../../../client/connection/index.ts';
import { sumWork } from '../../../protocol/work/work-report.ts';
import type { CallCounts, Emit, HostCommand, HostedAgents } from './host-protocol.ts';

const reportMs = 200;
/** After a SIGTERM. */
const terminateMs = 30_000;
/** A scheduler signals the launcher too, which knows how much time is left. Its command arrives within this time. */
const launcherMs = 2_000;

export async function openHost(kind: 'typescript' | 'yaml', emit: Emit) {
  // Ctrl-C reaches all processes of the terminal. The launcher decides how the agents stop.
  process.on('SIGINT', () => undefined);

  const hosted: HostedAgents =
    kind === 'yaml'
      ? (await import('./yaml-agents.ts')).hostYamlAgents(emit)
      : await (await import('./typescript-agents.ts')).hostTypeScriptAgents(emit);
  let agents: readonly Agent[] = [];
  let isReportDue = false;
  let isRetiring = false;
  const proofs = new Map<string, readonly CapabilityAnnouncement[]>();
  const awaitedProofs = new Map<string, () => void>();

  async function fail(error: unknown): Promise<void> {
    await emit({ kind: 'error', name: 'agents', text: hosted.describe(error), isFatal: true });
    process.exit(1);
  }

  function reportSoon(): void {
    if (isReportDue) return;
    isReportDue = true;

    setTimeout(() => {
      isReportDue = false;
      const counts = countWork(agents);
      void emit({ kind: 'calls', counts, isActive: true });
      // Open work ages, and its backlog grows, without an event.
      if (counts.open > 0) reportSoon();
    }, reportMs);
  }

  async function certify(name: string, did: string): Promise<readonly CapabilityAnnouncement[]> {
    const answered = new Promise<void>((resolve) => awaitedProofs.set(did, resolve));
    await Promise.all([emit({ kind: 'certify', name, did }), answered]);
    return proofs.get(did)!;
  }

  function takeProofs(did: string, given: readonly CapabilityAnnouncement[]): void {
    proofs.set(did, given);
    awaitedProofs.get(did)?.();
    announceProofs();
  }

  function announceProofs(): void {
    for (const agent of agents) {
      for (const proof of proofs.get(agent.did) ?? []) {
        if (!agent.capabilities.includes(proof)) agent.announce(proof);
      }
    }
  }

  function onJoined(joined: readonly Agent[]): Promise<void> {
    agents = joined;
    announceProofs();
    for (const agent of agents) {
      agent.work.onChange(reportSoon);
      agent.on('sent', reportSoon);
    }

    reportSoon();
    return emit({ kind: 'started', names: agents.map(({ name }) => name) });
  }

  async function stop(drainMs?: number): Promise<void> {
    await hosted.stop(drainMs, isRetiring);
    await emit({ kind: 'calls', counts: countWork(agents) });
    // The sockets need a moment to send their last acknowledgements.
    setTimeout(() => process.exit(0), 20);
  }

  async function obey(command: HostCommand): Promise<unknown> {
    if (command === 'ping') {
      return Promise.all([emit('pong'), emit({ kind: 'calls', counts: countWork(agents) })]);
    }
    if ('load' in command) return emit({ kind: 'loaded', ...(await hosted.load(command)) });
    if ('start' in command) {
      return hosted.start(command, onJoined, command.hasIdentities ? certify : async () => []);
    }
    if ('certified' in command) return takeProofs(command.certified, command.proofs);
    if ('endTrial' in command) return hosted.endTrial?.();
    if ('share' in command) return hosted.setShare?.(command.share);
    if ('offer' in command) return hosted.offer?.(command.offer);
    if ('stopMs' in command) return stop(command.stopMs);
    if ('retire' in command) isRetiring = true;
    return undefined;
  }

  process.on('SIGTERM', () => setTimeout(() => stop(kind === 'yaml' ? Infinity : terminateMs), launcherMs));
  process.on('uncaughtException', fail);
  process.on('unhandledRejection', hosted.onRejection ?? fail);
  return {
    obey: (command: HostCommand) => void obey(command).catch(fail),
    onOrphaned: () => void stop().catch(fail),
  };
}

function countWork(agents: readonly Agent[]): CallCounts {
  const skills = agents.flatMap(({ work }) => work.report());
  const [latest] = agents.flatMap(({ work }) => work.problem ?? []).sort((a, b) => b.atMs - a.atMs);
  const llm = agents.map(({ work }) => work.llm).filter(({ calls }) => calls > 0);
  return { ...sumWork(skills), skills, llm, problem: latest?.text };
}
