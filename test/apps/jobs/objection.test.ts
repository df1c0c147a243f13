/** An objection stays visible, and its author gets the credit for the fix. */

import { expect, test } from 'vitest';
import { presentEvent } from '../../../node/runtime/present-event.ts';
import { createSpaceDescriber } from '../../../protocol/timeline/describe-spaces.ts';
import type { JobStory } from '../../../server/web-api/browser/api-types.ts';
import { listRaised } from '../../../web/ui/job/objections.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { type Call, inTeamWorld, quoted, task } from './team-world.ts';

const roles = {
  architect: { can: 'Designs the architecture of web apps' },
  backend: { can: 'Designs REST APIs' },
  security: { can: 'Reviews designs for security' },
};
const objection = 'Keep the token in a cookie.';

function reply(call: Call) {
  const tasks = [task('architect', 'Choose the parts'), task('backend', 'Design the API')];
  if (call.kind === 'plan') {
    return {
      plan: { action: 'split', tasks, constraints: [], missing: [], files: false, reviewer: 'security' },
    };
  }
  if (call.kind === 'review') return { verdict: 'change', why: objection };
  if (quoted(call, 'your task')) return 'Keep the token in local storage.';
  return quoted(call, '[3] review')
    ? 'Keep the token in a cookie [3].'
    : 'Keep the token in local storage [2].';
}

test('the answer, the page and the timeline show the review that changed the answer', () =>
  inTeamWorld({ roles, reply, nodeCount: 1, delayMs: () => 1_000 }, async ({ ask, owner, world }) => {
    const { text, view, space } = await ask('Design the architecture of a web app with an API');
    expect(text).toMatch(/cookie \[3\].*\[3\] security: review/s);

    const entries = (await owner.query('space', space)).items as JobStory['entries'];
    expect(listRaised(entries, view)).toMatchObject([{ text: objection, state: 'Revised' }]);

    // The node closes the graph of a job that has ended.
    await pass(120_000);
    const peer = world.places[0]!.peer!;
    const events = peer.events.since(0, 10_000).map((event) => presentEvent(peer, event));
    const reviews = events.filter(({ type }) => type === 'review').flatMap(createSpaceDescriber());
    expect(reviews.map(({ who }) => who)).toEqual(['security']);
    expect(events.find(({ kind }) => kind === 'claim')?.text).toContain('local storage');
  }));
