/** Makes an agent the owner of a command's output. It has the audience and the access log of a shared folder. */

import type { AudienceRule } from '../../../../protocol/privacy/index.ts';
import type { AgentSeat } from '../../../host/agent-kind.ts';
import { describeRule, serveDocuments, watchAudience } from '../../client/index.ts';
import { openAccessLog } from '../../host/access-log.ts';
import { announceRecords, describeOwner } from '../../host/announce-summary.ts';
import { openAudienceFile } from '../../host/audience-file.ts';
import { watchMasked } from '../../host/describe-masked.ts';
import { type CommandInit, openCommandRecords } from './command-records.ts';

const version = 'command';

export function serveCommand(
  seat: Omit<AgentSeat, 'onDrain'>,
  command: CommandInit,
  given: AudienceRule,
): () => Promise<void> {
  const { agent, store, warn } = seat;
  const rule = openAudienceFile(seat.folder, given, warn);
  const log = openAccessLog(seat.folder);
  const masked = watchMasked(warn);
  const records = openCommandRecords(command, store, (problem) => {
    seat.onHealth?.({ notice: problem });
    if (problem !== undefined) seat.note(problem);
  });
  const audience = watchAudience(agent, {
    store,
    rule,
    onChange: () => queueMicrotask(announce),
    onProblem: warn,
  });

  function announce(): void {
    const facts = { audience: rule().audience, epoch: audience.epoch(), hasRecords: true };
    announceRecords(agent, store, [describeOwner(facts, version, false)]);
    seat.onHealth?.({ summary: `The source ${describeRule(rule())}` });
  }

  const stopServing = serveDocuments(agent, {
    share: 'passages',
    rule,
    epoch: audience.epoch,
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
      const reply = await records.answer(request, scope);
      for (const { text } of reply.records) masked.inspect(command.words[0]!, text);
      return reply;
    },
  });
  announce();

  return async () => {
    stopServing();
    audience.stop();
    await records.close();
    log.close();
  };
}
