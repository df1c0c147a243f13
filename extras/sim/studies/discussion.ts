// Personas discuss a question and vote. Each uses an LLM, writes its argument to the space's knowledge graph, and
// deposits a trace on the argument that it follows. The others read the arguments with the strongest traces.
import type { Heard, ThinkingContext } from '../../../protocol/programs/behaviour.ts';

export const settings = { name: '', trade: '', view: '', motion: '', rounds: 2, reads: 5 };

interface Claim {
  readonly id: string;
  readonly body: { readonly text: string };
}
interface Mark {
  readonly location: string;
  readonly amount: number;
}

export default function makePersona(index: number, _count: number, given: typeof settings) {
  const { name, trade: domain, view, motion, rounds, reads } = given;
  let space = '';
  let opinion = '';
  let round = 0;
  let marks: readonly Mark[] = [];
  const think = (context: ThinkingContext, heard: readonly Claim[]) => {
    const others = heard.map(({ body }) => `- ${body.text}`).join('\n') || '- nothing yet';
    const task = 'Answer with yes or no, a colon, and one sentence why.';
    context.ask(
      'persona',
      `${motion}\nOthers say:\n${others}\n${task}`,
      `You are ${name}, ${domain}; ${view}.`,
    );
  };
  const decide = (text: string, context: ThinkingContext) => {
    const before = opinion;
    opinion = /^\W*yes/i.test(text) ? 'yes' : 'no';
    context.measure('inFavour', opinion === 'yes' ? 1 : 0);
    if (before !== '' && before !== opinion) {
      context.count('changes');
      context.send({ type: 'retract', space, entity: `${context.self}/r${round - 1}` });
    }
    context.send({ type: 'claim', space, claim: { id: `r${round}`, type: 'hypothesis', text } });
    if (round++ < rounds) context.after(3000, 'read');
  };
  return {
    start: (context: ThinkingContext) => index === 0 && context.after(3000, 'open'),
    on(message: Heard, context: ThinkingContext) {
      const { type, word, request } = message;
      if (word === 'open') {
        // Any new id can name a space.
        space = context.send({ type: 'query', request: 'begin', what: 'peers' });
        for (const to of context.neighbours()) context.send({ type: 'invite', to, space, goal: motion });
        think(context, []);
        context.after(20_000, 'vote');
      }
      if (type === 'invite') {
        space = String(message.space);
        context.send({ type: 'accept', to: message.from, space, invitation: message.id });
        think(context, []);
      }
      if (type === 'thought') decide(String(message.text), context);
      if (word === 'read') {
        context.send({ type: 'sense', request: 'marks', space, location: 'followed/', prefix: true });
      }
      if (type === 'sensed') {
        marks = message.traces as readonly Mark[];
        context.send({
          type: 'query',
          request: 'claims',
          what: 'graph',
          filter: { space, statuses: ['hypothesis'] },
          limit: 100,
        });
      }
      if (request === 'claims') {
        const strength = ({ id }: Claim) =>
          marks.find(({ location }) => location === `followed/${id}`)?.amount ?? 0;
        const claims = (message.items as readonly Claim[]).toSorted((a, b) => strength(b) - strength(a));
        const followed = claims.find(({ body }) => body.text.toLowerCase().startsWith(opinion));
        const mark = { location: `followed/${followed?.id}`, kind: 'follows', amount: 1, halfLifeMs: 60_000 };
        if (followed !== undefined) context.send({ type: 'deposit', space, ...mark });
        think(context, claims.slice(0, reads));
      }
      if (word === 'vote') {
        const decision = context.send({ type: 'query', request: 'vote', what: 'peers' });
        const ballot = { question: motion, options: ['yes', 'no'], rule: 'majority' };
        context.send({ type: 'decide', decision, space, ...ballot, deadlineAt: context.nowMs() + 4000 });
      }
      if (type === 'ballot') context.send({ type: 'vote', decision: message.decision, choice: [opinion] });
      const { kind, outcome } = (message.event ?? {}) as { kind?: string; outcome?: string };
      if (kind === 'decided') context.measure('passed', outcome === 'yes' ? 1 : 0);
    },
  };
}
