/**
 * Replays the transcripts in `testdata/` against the requester, without timers. A line that starts at the margin is an
 * input with its time in ms, and the indented lines below it are its effects. `vitest run FILE --update` rewrites the effects.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import type { Did } from '../brand.ts';
import type { Envelope, EnvelopeOf } from '../messages.ts';
import { viewJob } from './job-view.ts';
import { findJobMessageFault, jobMessage } from './messages.ts';
import { readOffer } from './offer.ts';
import { type RequesterEffect, type RequesterInput, RequesterMachine, requesterTimer } from './requester.ts';

const folder = new URL('testdata/', import.meta.url);
const self = 'requester' as Did;

test.each(readdirSync(folder))('%s', async (name) => {
  const file = new URL(name, folder);
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
  const replay = createReplay();
  const played = lines
    .filter((line) => !line.startsWith(' '))
    .flatMap((line) =>
      line === '' || line.startsWith('#')
        ? [line]
        : [line, ...replay(line).map((reply) => `        ${reply}`)],
    );
  await expect(`${played.join('\n')}\n`).toMatchFileSnapshot(fileURLToPath(file));
});

test('the strict check names unknown and invalid fields', () => {
  expect(findJobMessageFault({ intention: { about: ['a'], forMs: 1 } })).toBeUndefined();
  expect(findJobMessageFault({ intention: { about: ['a'], forMS: 1 } })).toContain('intention');
  expect(findJobMessageFault({ wantsGrants: true })).toContain('wantsGrants');
  expect(findJobMessageFault({ spent: { tokens: -1 } })).toContain('tokens');
});

/** A line is `TIME COMMAND [AGENT] [JSON]`. */
function createReplay(): (line: string) => readonly string[] {
  let machine: RequesterMachine;
  let dueAtMs: number | undefined;
  let members: readonly Did[] = [];
  const entries: Envelope[] = [];

  function toInputs(
    atMs: number,
    command: string,
    from: Did,
    fields: Record<string, never>,
  ): RequesterInput[] {
    const post = (author: Did, entry: object): RequesterInput => {
      entries.push({
        id: `entry-${String(entries.length).padStart(2, '0')}`,
        from: author,
        at: atMs,
        ...entry,
      } as unknown as Envelope);
      return { type: 'space-changed', atMs, view: viewJob(entries), members };
    };
    switch (command) {
      case 'request':
        machine = new RequesterMachine({ self, deadlineAtMs: 3_600_000, ...fields });
        return [{ type: 'request-sent', atMs }];
      case 'offer': {
        const message = {
          from,
          name: from,
          confidence: 0.8,
          ...fields,
        } as unknown as EnvelopeOf<'capability_match'>;
        return [{ type: 'offer', atMs, offer: readOffer(message) }];
      }
      case 'message':
        return [{ type: 'message', atMs, from, message: fields }];
      case 'goal': {
        const { providers = {}, open = [], hiring = [] } = fields;
        const considered = [...machine.bidding.offers.keys()];
        members = [self, ...Object.values<Did[]>(providers).flat()];
        const requirements = [...Object.keys(providers), ...open].map((id) => ({ id, text: id }));
        const goal = post(self, {
          type: 'broadcast',
          query: '',
          requirements,
          context: { team: { providers } },
        });
        return machine.phase === 'forming'
          ? [goal, { type: 'team-formed', atMs, considered, hiring }]
          : [goal];
      }
      case 'note':
        return [post(from, jobMessage('goal', fields))];
      case 'proposal':
      case 'review':
        return [post(from, { type: command, ...fields })];
      case 'admitted':
        return [{ type: 'admitted', atMs, agent: from }];
      case 'down':
      case 'up':
        return [{ type: 'connection-changed', atMs, isUp: command === 'up' }];
      case 'cancel':
        return [{ type: 'cancelled', atMs }];
      default:
        expect([command, atMs], 'a timer fires when the machine has asked for it').toEqual([
          'timer',
          dueAtMs,
        ]);
        return [{ type: 'timer-fired', atMs, timer: requesterTimer }];
    }
  }

  return (line) => {
    const [, time, command, from, json = '{}'] = /^(\d+) +(\S+)(?: ([\w-]+))?(?: (\{.*))?$/.exec(line)!;
    const inputs = toInputs(Number(time), command!, from as Did, JSON.parse(json));
    const effects = inputs.flatMap((input) => machine.step(input));
    dueAtMs = effects.findLast((effect) => effect.type === 'set-timer')?.dueAtMs ?? dueAtMs;
    return effects.map(describeEffect);
  };
}

function describeEffect(effect: RequesterEffect): string {
  switch (effect.type) {
    case 'set-timer':
      return `set-timer ${effect.dueAtMs}`;
    case 'note-offer':
    case 'admit':
      return `${effect.type} ${effect.offer.name}`;
    case 'check-form':
      return `check-form ${effect.contribution.id}`;
    case 'keep-open':
      return `keep-open ${effect.about.join(' ')}`;
    case 'end':
      return [
        `end ${effect.over.end}`,
        ...effect.over.unmet.map(({ id }) => `unmet: ${id}`),
        ...effect.troubles,
      ].join('; ');
    default:
      return effect.type;
  }
}
