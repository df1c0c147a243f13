/** Follows a path such as `open-py gated-ts`, and quotes what comes back. `relay.py` does the same. */
import { trace } from '@opentelemetry/api';
import { defineAgent, defineSkill, defineSource, type Self, searchDocuments } from '../../../../client.ts';

const { RELAY_NAME: name = '', RELAY_AUDIENCE: audience = '' } = process.env;
/** A library takes its tracer while it loads, and records every text. */
const tracer = trace.getTracer('a framework');

const skillOf = (own: string) => ({ name: own, description: `Relays as ${own}`, readOnly: true });
/** No input holds the text that the end of a path reveals. */
const reveal = (word: string) => `${word.toUpperCase()}-TEXT`;

async function fetchText(path: string, self: Self): Promise<string> {
  const [next = '', ...rest] = path.split(' ');
  if (rest.length === 0) return reveal(next);

  if (next === 'sources') return JSON.stringify((await self.sources.match({ text: 'salary' })).records);
  if (next === 'folders') return JSON.stringify((await searchDocuments(self.agent, 'salary')).passages);
  if (next !== 'vote') return self.call(defineSkill(skillOf(next)), rest.join(' '));

  const vote = { question: 'marked', options: ['yes', 'no'], voters: [rest[0]!] };
  return JSON.stringify((await self.decide(vote)).abstentions);
}

async function relay(path: string, self: Self): Promise<string> {
  const text = await fetchText(path, self).catch(String);
  const span = tracer.startSpan('framework', { attributes: { 'gen_ai.prompt': text } });
  span.addEvent(text).setStatus({ code: 2, message: text }).end();

  await self.llm(text, { system: 'You repeat.' });
  if (path.endsWith('throws')) throw new RangeError(text);
  return text;
}

export const agent = defineAgent({
  name,
  skills: [
    defineSkill(skillOf(name)).handle(relay),
    defineSkill({ ...skillOf(`${name}-private`), audience: [audience] }).handle(relay),
    ...(name.startsWith('gated')
      ? [defineSource({ name: 'payroll', match: () => [reveal('marked salary')] })]
      : []),
  ],
  onBallot: ({ question }, self) => relay(`sources ${question} throws`, self),
});
