/** Connects the gates and the access log to a running node. */
import type { Store } from '../../protocol/ports.ts';
import type { RequestRow } from '../../protocol/privacy/index.ts';
import type { Access } from '../permissions/index.ts';
import type { AgentLink, LocalAgent } from '../runtime/presence/index.ts';
import { readAccessFacts } from './access-facts.ts';
import { gateAgent } from './agent-gate.ts';
import { checkApprover, mayApprove } from './approvers.ts';
import { type DescribeAccess, openMachineReports, type ReportComponents } from './machine-reports.ts';
import { openRequestLog } from './request-log.ts';
import { openSenders } from './senders.ts';

interface AccessControlComponents extends ReportComponents {
  readonly store: Store;
}

export type NodeAccessControl = Awaited<ReturnType<typeof openAccessControl>>;

export async function openAccessControl(
  { peer, store, transport, mesh, observability }: AccessControlComponents,
  {
    meshId,
    onFatal,
    describeAccess,
  }: {
    readonly describeAccess?: DescribeAccess | undefined;
    readonly meshId: string;
    readonly onFatal: (error: unknown) => void;
  },
) {
  const senders = await openSenders(peer, transport, meshId);
  const log = openRequestLog(peer, store, senders, onFatal);
  peer.tokens.observer = log;
  peer.tokens.identifyByNode = senders.identify;

  return {
    close: log.close,
    readReports: await openMachineReports({ peer, transport, mesh, observability }, meshId, describeAccess),
    mayApprove: mayApprove.bind(undefined, peer),
    checkApprover: checkApprover.bind(undefined, peer),
    readFacts: () => readAccessFacts(peer, mesh),

    async readLog(sinceMs: number): Promise<readonly RequestRow[]> {
      const rows = await log.read(sinceMs);
      return rows.map((row) => ({ ...row, machine: row.node && (mesh.nameOf(row.node) ?? row.node) }));
    },

    /** Returns the `send` for a new connection. Without a rule, that is the given one, so it costs nothing. */
    connect(agent: LocalAgent, access: Access, send: AgentLink['send']): AgentLink['send'] {
      senders.noteConnection(agent, access);
      return access.part === undefined
        ? send
        : gateAgent({ peer, store, senders, log, onFatal }, agent, access.part, send);
    },
  };
}
