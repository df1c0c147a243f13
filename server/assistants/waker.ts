/** Decides whether a sender can reach the assistant now, and wakes an idle one as far as its owner allows. */
import { type AgentStore, identify, readOwnIdentity } from '../../client/connection/index.ts';
import { Gate, isSamePerson, type Resource } from '../../protocol/privacy/index.ts';
import { type Assistant, listeningMs, type Sender } from '../mcp/assistant.ts';
import type { InboxMessage } from '../mcp/mailbox.ts';
import type { Adapter } from './adapters/adapter.ts';
import type { Consent } from './consent.ts';
import { listInboxReminders, toMessage } from './reminders.ts';
import { markTold, type Session, type Sessions, takesMail } from './sessions.ts';

export interface WakerInit {
  readonly assistant: Assistant;
  readonly adapter: Adapter;
  readonly consent: Consent;
  readonly store: AgentStore;
  onProblem(problem: unknown): void;
}

const bucket = 'mcp-wakes-1';

export function openWaker({ assistant, adapter, consent, store, onProblem }: WakerInit, sessions: Sessions) {
  const gate = new Gate({
    load: () => JSON.parse(store.load(bucket, 'usage') ?? 'null') ?? undefined,
    save: (usage) => store.save(bucket, 'usage', JSON.stringify(usage)),
  });

  function isListening(): boolean {
    const session = sessions.current();
    return (
      assistant.isReading() ||
      (session?.state === 'busy' && takesMail(session) && Date.now() - session.seenAtMs < listeningMs)
    );
  }

  /** Returns a function that charges the sender for `count` wakes, or else returns why the assistant is not woken. */
  async function prepareCharge({ from, credential }: Sender) {
    const agent = await assistant.agent(false);
    const own = await readOwnIdentity(agent);
    const identities = own === undefined ? [] : await identify(agent, [{ agent: from, credential }]);
    const [who] = identities;

    return (count: number): string | undefined => {
      const obstacle = findObstacle(sessions.current());
      if (obstacle !== undefined) return obstacle;
      if (own === undefined || who === undefined) return 'its node cannot identify senders';

      const { wakers, dailyWakes: daily } = consent;
      const isAdmitted = wakers.includes('all') || (wakers.includes('me') && isSamePerson(own.identity, who));
      const audience = isAdmitted ? undefined : wakers.filter((name) => name !== 'me');
      const resource: Resource = { kind: 'agent', name: assistant.name, audience, daily };
      const isReady = adapter.wake !== 'hook' || sessions.current()!.release !== undefined;
      const { isAllowed, reason } = gate.pass(who, resource, Date.now(), isReady ? count : 0);
      if (!isAllowed) return reason;
      return isReady ? undefined : 'its hook is not waiting';
    };
  }

  function findObstacle(session: Session | undefined): string | undefined {
    if (adapter.wake === undefined) return 'this kind of assistant cannot be woken';
    if (consent.wakers.length === 0) return 'its owner has not allowed waking';
    if (session?.state !== 'idle') return 'it waits for its user or for a long command';
    if (!session.asksPerson && !consent.wakesInAutoMode) {
      return 'it approves commands by itself, and its owner has not allowed waking in that mode';
    }
    return undefined;
  }

  return {
    canHear: async (sender: Sender) => isListening() || (await prepareCharge(sender))(0) === undefined,

    /** Returns why the message stays unread for now. A busy assistant learns of it from its next hook. */
    async deliver(mail: InboxMessage): Promise<string | undefined> {
      if (isListening()) return undefined;
      const charge = await prepareCharge(mail);
      // Another message or the user may have started a turn meanwhile.
      if (isListening() || sessions.current()?.told.has(`turn ${mail.id}`)) return undefined;
      const refusal = charge(1);
      if (refusal !== undefined) return refusal;

      const session = sessions.current()!;
      const unread = assistant.messages.listUnread().map(({ id }) => id);
      const message = toMessage(listInboxReminders({ unread }).map(({ line }) => line));
      markTold(session, ...unread, ...unread.map((id) => `turn ${id}`));
      session.ownPrompts.add(message);
      session.state = 'busy';
      session.seenAtMs = Date.now();
      session.isWoken = true;
      session.mailReminderCount = 0;

      try {
        if (adapter.wake === 'hook') session.release!(message);
        else await adapter.wake!(message, session.input);
        return undefined;
      } catch (error) {
        onProblem(error);
        session.state = 'paused';
        return 'waking it failed';
      }
    },
  };
}
