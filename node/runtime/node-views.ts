/** The status reports that a node serves over HTTP and to the CLI. Field names are stable. */

import type { Did } from '../../protocol/brand.ts';
import type { MeshPeer } from './mesh-peer.ts';
import { listLoopWarnings } from './messaging/index.ts';

export interface NodeViewInit {
  readonly name: string;
  readonly mesh: string;
  readonly meshId: string;
  readonly did: string;
  readonly startedAtMs: number;
}

export interface NodeSurroundings {
  readonly addresses: readonly string[];
  readonly connections: readonly {
    readonly node: string;
    readonly address: string;
    readonly direction: string;
  }[];
  readonly blobBytes: number;
}

/** `GET /skill-records` has all. */
const statusRecordsMax = 50;

export function createNodeViews(peer: MeshPeer, init: NodeViewInit, surroundings: () => NodeSurroundings) {
  return {
    status: () => {
      const { addresses, connections, blobBytes } = surroundings();
      const online = peer.local.listOnline();
      const avoided = peer.listAvoidedWorkers();
      const records = peer.listSkillRecords();
      const warnings = listLoopWarnings(online, peer.nowMs());
      return {
        name: init.name,
        did: init.did,
        mesh: init.mesh,
        meshId: init.meshId,
        startedAtMs: init.startedAtMs,
        addresses,
        peerCount: new Set(connections.map((connection) => connection.node)).size,
        agentCount: peer.local.count,
        onlineAgentCount: online.length,
        spaceCount: peer.spaces.count,
        mail: peer.delivery.machine.gauges,
        index: { ...peer.capabilities.index.sizes(), mode: peer.capabilities.mode },
        blobBytes,
        ignored: Object.fromEntries([...peer.ignoredCounts].sort()),
        ...(avoided.length > 0 && { avoided }),
        ...(records.length > 0 && {
          records: records.slice(0, statusRecordsMax),
          recordCount: records.length,
        }),
        ...(warnings.length > 0 && { warnings }),
      };
    },
    peers: () => surroundings().connections,
    agents: () => peer.agents.list(),
    mail: () => peer.delivery.machine.list(),
    approvals: () => peer.approvals.list(),
    decisions: () =>
      peer.decisions.list().map((decision) => ({
        ...decision,
        ballots: peer.decisions
          .listVoters(decision.decision)
          .map((ballot) => ({ ...ballot, name: ballot.name ?? peer.nameOfAgent(ballot.voter as Did) })),
      })),
  };
}
