/** Agents that answer each other come to an end. */
import { type AgentDefinition, defineAgent, defineTopic } from 'ampmesh';
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';

const drafts = defineTopic('drafts');
const reviews = defineTopic('reviews');

test.for<[AgentDefinition['budget'], number]>([
  [undefined, 200],
  [{ calls: 5_000 }, 200],
  [{ calls: 110, per: 'chain' }, 220],
])('two agents with the budget %j answer each other %i times', ([budget, expected]) => {
  const refusals: unknown[] = [];
  let calls = 0;

  const relay = (name: string, from: typeof drafts, to: typeof drafts) =>
    defineAgent({
      name,
      ...(budget && { budget }),
      topics: [
        from.handle((text, self) =>
          self.llm(text).then(
            (reply) => self.publish(to, reply),
            (error) => void refusals.push(error),
          ),
        ),
      ],
    });

  return testMesh({ nodes: 1, llm: () => String(++calls) }, async (mesh) => {
    await mesh.start(relay('critic', drafts, reviews), relay('writer', reviews, drafts));
    await mesh.user.publish(drafts, 'A draft');
    await mesh.until(() => refusals.length > 0 || calls > expected);

    expect([calls, refusals]).toMatchObject([expected, [{ code: 'AMP-2102' }]]);
  });
});
