/** Creates the messaging services in dependency order. */

import { AgentService } from './agent-service.ts';
import { ArrivalService } from './arrival-service.ts';
import { CallService } from './call-service.ts';
import { CommonsService } from './commons-service.ts';
import { DraftService } from './draft-service.ts';
import { EdgeService } from './edge-service.ts';
import { MembershipService } from './membership-service.ts';
import { MessageRouter } from './message-router.ts';
import type { MessagingComponents, MessagingInit } from './messaging-components.ts';
import { PermissionService } from './permission-service.ts';
import { Subscriptions } from './subscriptions.ts';
import { ThreadService } from './thread-service.ts';

export class MessagingModule {
  readonly threads: ThreadService;
  readonly subscriptions: Subscriptions;
  readonly agents: AgentService;
  readonly calls: CallService;

  constructor(parts: MessagingComponents, init: MessagingInit) {
    const permissions = new PermissionService(parts);
    const threads = new ThreadService(parts.spaces, parts.presence.local);
    const subscriptions = new Subscriptions(parts, permissions);
    const membership = new MembershipService(parts, permissions);
    const arrivals = new ArrivalService(parts, { membership, threads }, init);
    const commons = new CommonsService(parts, { threads, subscriptions, arrivals }, init);
    const drafts = new DraftService(parts, { permissions, membership, threads });
    this.calls = new CallService(parts, init);
    const edge = new EdgeService(parts, { calls: this.calls, permissions, threads, subscriptions, commons });
    const router = new MessageRouter(parts, { permissions, threads, arrivals, commons }, init);
    this.threads = threads;
    this.subscriptions = subscriptions;
    this.agents = new AgentService(parts, {
      calls: this.calls,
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
