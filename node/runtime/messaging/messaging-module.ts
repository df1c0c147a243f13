/** The desks of this room, each made from the rooms below and from the desks before it. */
import { AgentDesk } from './agent-service.ts';
import { ArrivalDesk } from './arrival-service.ts';
import { CommonsDesk } from './commons-service.ts';
import { DraftDesk } from './draft-service.ts';
import { EdgeDesk } from './edge-service.ts';
import { MembershipDesk } from './membership-service.ts';
import { MessageRouter } from './message-router.ts';
import type { TalkComponents, TalkInit } from './messaging-components.ts';
import { PermissionDesk } from './permission-service.ts';
import { Subscriptions } from './subscriptions.ts';
import { ThreadDesk } from './thread-service.ts';

export class TalkRoom {
  readonly threads: ThreadDesk;
  readonly subscriptions: Subscriptions;
  readonly agents: AgentDesk;

  constructor(parts: TalkComponents, init: TalkInit) {
    const permissions = new PermissionDesk(parts);
    const threads = new ThreadDesk(parts.spaces);
    const subscriptions = new Subscriptions(parts, permissions);
    const membership = new MembershipDesk(parts, permissions);
    const arrivals = new ArrivalDesk(parts, { membership, threads }, init);
    const commons = new CommonsDesk(parts, { threads, subscriptions, arrivals }, init);
    const drafts = new DraftDesk(parts, { permissions, membership, threads });
    const edge = new EdgeDesk(parts, { permissions, threads, subscriptions, commons });
    const router = new MessageRouter(parts, { permissions, threads, arrivals, commons }, init);
    this.threads = threads;
    this.subscriptions = subscriptions;
    this.agents = new AgentDesk(parts, {
      permissions,
      membership,
      subscriptions,
      arrivals,
      commons,
      drafts,
      edge,
      router,
    });
  }
}
