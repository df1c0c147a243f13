/**
 * The part of the system tier that a plain `.ci/run` runs. Keep it under half of that tier's CPU time, which CI prints for
 * each file.
 */
export const gateFiles = [
  // The core protocols.
  'test/access/servers.system.test.ts',
  'test/access/servers.test.ts',
  'test/calls/failover.test.ts',
  'test/calls/nodes.system.test.ts',
  'test/conformance/conformance.system.test.ts',
  'test/consensus/seeds.test.ts',
  'test/contracts/store.test.ts',
  'test/contracts/transport.test.ts',
  'test/crdt/schedules.test.ts',
  'test/discovery/dht.system.test.ts',
  'test/gateway/receipts.system.test.ts',
  'test/teams/coalition-seeds.test.ts',
  'test/teams/contract-net-seeds.test.ts',
  'test/liveness/sick.test.ts',
  'test/liveness/table.test.ts',
  'test/liveness/keepers.test.ts',
  'test/work/tasks.test.ts',

  // The installed package and Python.
  'test/package/package.system.test.ts',
  'test/python/defined-agents.system.test.ts',
  'test/python/package.system.test.ts',
  'test/python/wheel.system.test.ts',

  // One end-to-end test of each feature.
  'apps/sources/scan/follow-rotations.system.test.ts',
  'test/sources/accounting.system.test.ts',
  'test/sources/requests.system.test.ts',
  'sim/programs/programs.system.test.ts',
  'test/agents/dev.system.test.ts',
  'test/agents/on-call.test.ts',
  'test/answer-cache/reuse.system.test.ts',
  'test/assistants/first-hour.system.test.ts',
  'test/board/mcp-tools.test.ts',
  'test/build/environment.system.test.ts',
  'test/cli/lone-node.system.test.ts',
  'test/cluster/profile.system.test.ts',
  'test/deploy/deploy.system.test.ts',
  'test/documents/search.system.test.ts',
  'test/fleet/real-nodes.system.test.ts',
  'test/sources/whole/equality.system.test.ts',
  'test/sources/whole/limits.system.test.ts',
  'test/improve/search.test.ts',
  'test/integrations/a2a.test.ts',
  'test/integrations/openai-api.system.test.ts',
  'test/service/lifecycle.system.test.ts',
  'test/sharing/models.system.test.ts',
  'test/sharing/sick-servers.system.test.ts',
  'test/sources/contract.system.test.ts',
  'test/sources/query.system.test.ts',
  'test/swarm/swarm.test.ts',
  'test/team-answers/exit-codes.system.test.ts',
  'test/web-ui/explore.system.test.ts',
  'test/workflows/commands.system.test.ts',

  // Lost data.
  'test/crdt/kill.test.ts',
  'test/service/backup.system.test.ts',
  'test/sources/on-record.system.test.ts',
  'test/state/kills.test.ts',
  'test/state/seeds.test.ts',
  'test/work/lost-node.test.ts',
  'test/work/seeds.system.test.ts',

  // Privacy.
  'test/graph/erasing-calls.system.test.ts',
  'test/graph/erasing.system.test.ts',
  'test/permissions/table.test.ts',
  'test/permissions/threats.test.ts',
  'test/privacy/equality.system.test.ts',
  'test/privacy/leaks.system.test.ts',
  'test/sources/consent.system.test.ts',
  'test/sources/upgrade-consent.system.test.ts',
  'test/sources/credentials.system.test.ts',

  // Stored formats.
  'test/package/released.test.ts',
  'test/package/stored-work.system.test.ts',
  'test/package/upgraded-queues.system.test.ts',
  'test/package/upgraded-records.system.test.ts',
  'test/privacy/upgraded-folder.test.ts',
];
