/**
 * Ties the `self` of a handler to that handler. The asynchronous context is not enough, because queues, pools and
 * emitters run a callback in the context of whichever work came before it.
 *
 * Where `self` and the context name different requests, the library cannot tell a queued job from a program that keeps
 * one handler's `self` for others. The call then keeps the budget, the signal and the journal of that handler, and
 * carries no user and no listener. What is typically kept, such as a tool, fails.
 */
import { AmpError } from '../../../protocol/errors.ts';
import { familyOf, peekScope, runInScope, type Scope } from '../handlers/handler-scope.ts';
import type { ModelClient } from '../llm/llm-types.ts';
import type { Self } from '../types.ts';

type Method = (...given: unknown[]) => unknown;

/** These neither read the scope nor start work. */
const unbound: ReadonlySet<PropertyKey> = new Set(['log', 'measure', 'count', 'sample']);
const groups: ReadonlySet<PropertyKey> = new Set(['graph', 'traces', 'sources']);

export function bindSelf(self: Self, owner: Scope): Self {
  function bind(method: Method): Method {
    return (...given) =>
      owner.life.isOver && isInOtherRequest(owner)
        ? Promise.reject(describeMixUp('The `self` of a handler that has ended'))
        : runAsOwner(owner, () => method(...given));
  }

  // These methods make their requests after they have returned, so their return values must be bound too.
  const late: Pick<Self, 'stream' | 'tool' | 'modelClient'> = {
    stream(skill, input, options) {
      const items = self.stream(skill, input, options);
      return Object.assign(items, { next: bind(items.next.bind(items) as Method) });
    },

    tool(skill, options) {
      const tool = self.tool(skill, options);
      async function execute(input: never) {
        if (isInOtherRequest(owner)) throw describeMixUp(`The tool ${tool.name}`);
        return runAsOwner(owner, () => tool.execute(input));
      }
      return { ...tool, execute };
    },

    modelClient(options) {
      const client = self.modelClient(options);
      const fetch: ModelClient['fetch'] = async (...given) =>
        isInOtherRequest(owner)
          ? refuse(describeMixUp('A model client'))
          : runAsOwner(owner, () => client.fetch(...given));
      return { ...client, fetch };
    },
  };

  // A handler uses few members, so each is bound only when it is read.
  const binder: ProxyHandler<object> = {
    get(target, name) {
      if (target === self && Object.hasOwn(late, name)) return Reflect.get(late, name);

      const member = Reflect.get(target, name);
      if (groups.has(name)) return new Proxy(member, binder);
      const isMethod = typeof member === 'function' && Object.hasOwn(target, name) && !unbound.has(name);
      return isMethod ? bind(member) : member;
    },
  };
  return new Proxy<Self>(self, binder);
}

/** `work.scope`. Inside a step, a check or an undo of the same handler, the scope of that still applies. */
export function enterRequest<Value>(owner: Scope, job: () => Value): Value {
  const ambient = findOwnContext(owner);
  return runInScope(ambient ? { ...ambient, request: ambient.request ?? owner.request } : owner, job);
}

function findOwnContext(owner: Scope): Scope | undefined {
  const ambient = peekScope();
  return ambient !== undefined && familyOf(ambient) === familyOf(owner) ? ambient : undefined;
}

const isInOtherRequest = (owner: Scope) => peekScope() !== undefined && findOwnContext(owner) === undefined;

function runAsOwner<Value>(owner: Scope, run: () => Value): Value {
  const ambient = findOwnContext(owner);
  if (ambient !== undefined) {
    return ambient.consent ? runInScope({ ...ambient, isOwnSelf: true }, run) : run();
  }

  // A private result may reach either handler.
  owner.consent?.withdraw();
  peekScope()?.consent?.withdraw();
  return runInScope({ ...owner, request: undefined }, run);
}

function describeMixUp(what: string): AmpError {
  return new AmpError(
    'AMP-1502',
    `${what} belongs to one request, and was used inside another.`,
    {},
    undefined,
    'Create tools and model clients in each handler, with its own `self`. If a queue runs the job, wrap it in `work.scope(() => …)`.',
  );
}

/** OpenAI's clients would repeat a call whose `fetch` throws, and then hide its error. */
function refuse({ code, message }: AmpError): Response {
  return Response.json({ error: { message, type: 'invalid_request_error', code } }, { status: 400 });
}
