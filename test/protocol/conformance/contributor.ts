/** A rule-based team member on the client library. It promises one part. */
import { connectAgent, runExpert } from '../../../client.ts';

const agent = await connectAgent({ name: 'counter', capabilities: [{ text: 'Counts the words of a text' }] });
runExpert(agent, {
  judge: () => ({
    confidence: 0.8,
    offer: 'I count words',
    provides: [{ id: 'count', text: 'The number of words' }],
  }),
  contribute: ({ mine }) =>
    mine.length > 0 ? [] : [{ type: 'proposal', content: 'Six words.', meets: ['count'] }],
  resolve: (concern, { mine }) => [
    {
      type: 'revise',
      supersedes: mine[0]!.id,
      concern: concern.id,
      content: 'Six short words.',
      meets: ['count'],
    },
  ],
});
