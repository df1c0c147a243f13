/** Makes an agent the owner of a share without documents. It has the audience, the budget and the access log of a shared folder. */
import type { AudienceRule } from '../../../protocol/privacy/index.ts';
import { describeRule, serveDocuments, watchAudience } from '../../documents/client/index.ts';
import { openAccessLog } from '../../documents/host/access-log.ts';
import { announceRecords, describeOwner, markTeam } from '../../documents/host/announce-summary.ts';
import { openAudienceFile } from '../../documents/host/audience-file.ts';
import { openDailyBudget } from '../../documents/host/daily-budget.ts';
import { watchMasked } from '../../documents/host/describe-masked.ts';
import type { AgentSeat } from '../../host/agent-kind.ts';
import { openExit, readExitInit, type Share } from './open-exit.ts';

const version = 'command';

export function serveShare(
  seat: Omit<AgentSeat, 'onDrain'>,
  share: Share & { close?(): Promise<void> },
  given: AudienceRule,
  daily?: number,
): () => Promise<void> {
  const { agent, store, warn } = seat;
  const rule = openAudienceFile(seat.folder, given, warn);
  const log = openAccessLog(seat.folder);
  const masked = watchMasked(warn);
  const exit = openExit(share, readExitInit(seat));
  const audience = watchAudience(agent, {
    store,
    rule,
    onChange: () => queueMicrotask(announce),
    onProblem: warn,
  });

  function announce(): void {
    const facts = {
      audience: rule().audience,
      epoch: audience.epoch(),
      hasRecords: true,
      hasOnlyRecords: true,
    };
    announceRecords(agent, store, markTeam(rule(), [describeOwner(facts, version, false)]));
    seat.onHealth?.({ summary: `The source ${describeRule(rule())}` });
  }

  const stopServing = serveDocuments(agent, {
    share: 'passages',
    rule,
    epoch: audience.epoch,
    charge: openDailyBudget(seat, daily),
    operate: exit.operate,
    onAccess: log.record,
    version: () => version,
    search: async () => [],
    files: {
      list: () => [],
      read: () => [],
      count: () => undefined,
      query: () => Promise.reject(new Error('it has no files')),
    },
    async records(request, scope) {
      const reply = await exit.records(request, scope);
      for (const { file = agent.name, text } of reply.records) masked.inspect(file, text);
      return reply;
    },
  });
  announce();

  return async () => {
    stopServing();
    audience.stop();
    await Promise.all([share.close?.(), exit.close()]);
    log.close();
  };
}
