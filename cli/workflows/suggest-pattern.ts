/** Suggests a workflow pattern for a goal, by keywords and semantic similarity. It calls no LLM. */
import type { WrittenFlow } from '../../apps/workflows/index.ts';
import { createSimilarity } from '../../discovery/embed/index.ts';
import type { PastRun } from './past-runs.ts';

interface Pattern {
  readonly title: string;
  readonly fits: string;
  readonly signs: RegExp;
  readonly steps: NonNullable<WrittenFlow['steps']>;
}

const patterns: Readonly<Record<string, Pattern>> = {
  sequence: {
    title: 'sequence',
    fits: 'the stages are known, and each needs the result of the previous one',
    signs: /\b(then|first|after\w*|before|finally|followed by|pipeline|stages?|step by step|in order)\b/gi,
    steps: {
      first: { ask: 'Do the first stage', who: 'Does the first stage' },
      second: { ask: 'Do the second stage', who: 'Does the second stage', after: 'first' },
    },
  },
  concurrent: {
    title: 'concurrent with merge',
    fits: 'independent parts or opinions can be worked out at the same time, and then compared or combined',
    signs:
      /\b(parallel|at once|same time|simultaneous\w*|independent\w*|separately|(for|in) each|each of|vot(e|es|ing)|majority|combine\w*|merge\w*|compare)\b/gi,
    steps: {
      all: { ask: '{{goal}}', who: { count: 3, who: 'Analyses' }, merge: 'synthesis', by: 'Writes reports' },
    },
  },
  supervise: {
    title: 'supervisor',
    fits: 'a supervisor must divide a project among workers, check their work and deliver the result',
    signs:
      /\b(supervis\w*|manager|lead(er|s)?|boss|chief|delegat\w*|assigns?|oversee\w*|coordinat\w*|subtasks?|in charge)\b/gi,
    steps: {
      lead: {
        supervise: '{{goal}}',
        who: 'Leads projects',
        team: { maker: 'Writes code', tester: 'Writes tests' },
      },
    },
  },
  chat: {
    title: 'group chat',
    fits: 'several participants must discuss until they have an idea or reach an agreement',
    signs:
      /\b(discuss\w*|debat\w*|brainstorm\w*|argue\w*|agree\w*|consensus|negotiat\w*|talk\w*|panel|each other|back and forth)\b/gi,
    steps: {
      talk: {
        chat: '{{goal}}',
        among: { author: 'Has ideas', critic: 'Criticises ideas' },
        until: 'agreement',
      },
    },
  },
  handoff: {
    title: 'handoff',
    fits: 'one specialist should answer each request, but the right one is only known after some work',
    signs:
      /\b(rout(e|es|ed|ing)|triag\w*|escalat\w*|transfer\w*|forward\w*|hand\w* (it )?(off|over|on)|the right|tickets?|help ?desk|department)\b/gi,
    steps: {
      route: {
        handoff: '{{goal}}',
        among: { triage: 'Sorts requests', expert: 'Solves technical problems' },
      },
    },
  },
  team: {
    title: 'open team',
    fits: 'the steps and skills that the problem needs are not known in advance',
    signs:
      /\b(why|unknown|no idea|not sure|whoever|anyone|anybody|investigat\w*|figure out|find out|incident|outage)\b/gi,
    steps: { all: { team: '{{goal}}' } },
  },
};

/** The minimum similarity for suggesting a pattern when no keyword matches. */
const scoreMin = 0.3;

/** Adds a review, an approval and an undo to a pattern's steps where the goal calls for them. */
function addSafeguards(goal: string, steps: Pattern['steps']): Pattern['steps'] {
  const allSteps = { ...steps };
  const last = () => Object.keys(allSteps).at(-1)!;
  const isGated = /\b(approv|sign.?off|confirm|permission|ask me|my ok)/i.test(goal);
  const isUndone = /\b(undo|roll\w* (it )?back|rollback|revers|revert|withdraw|take (it )?back)/i.test(goal);
  if (/\b(review|proofread)/i.test(goal) && steps !== patterns.team!.steps) {
    allSteps.check = { review: last(), by: 'Reviews work' };
  }
  if (isGated) allSteps.approve = { person: 'Go ahead?', after: last() };
  if (isGated || isUndone) {
    allSteps.act = {
      ask: 'Carry it out',
      who: 'Carries it out',
      after: last(),
      ...(isUndone && { undo: 'Take it back' }),
    };
  }
  if (isUndone) allSteps.next = { ask: 'Do what follows', who: 'Does what follows', after: 'act' };
  return allSteps;
}

export function suggestPattern(goal: string, past: readonly PastRun[]) {
  const similarity = createSimilarity();
  const [best, second] = Object.entries(patterns)
    .map(([name, { signs, fits }]) => {
      const words = [...new Set(goal.toLowerCase().match(signs))];
      // Discount `sequence`, because nearly every goal contains "then".
      return {
        name,
        words,
        score: words.length * (name === 'sequence' ? 0.4 : 1) + similarity(goal.slice(0, 1_000), fits),
      };
    })
    .filter(({ score }) => score >= scoreMin)
    .sort((a, b) => b.score - a.score);
  const { name = 'team', words = [] } = best ?? {};
  const { title, fits, steps } = patterns[name]!;
  let sign = 'Your request does not suggest a fixed pattern';
  if (words.length > 0) sign = `You say ${words.map((word) => `"${word}"`).join(', ')}`;
  else if (best) sign = 'This pattern is the closest in meaning to your goal';

  const runs = past.filter(({ pattern }) => pattern === name);
  const complete = runs.filter(({ isComplete }) => isComplete);
  const median = (read: (run: PastRun) => number) =>
    complete.map(read).sort((a, b) => a - b)[complete.length >> 1]!;
  const spent = {
    tasks: median((run) => run.spent.tasks),
    tokens: median((run) => run.spent.tokens),
    cost: median((run) => run.spent.cost),
  };
  return {
    pattern: title,
    reason: `${sign}. The pattern fits when ${fits}.`,
    otherwise: second && patterns[second.name]!.title,
    price: complete.length === 0 ? undefined : { ...spent, runs: runs.length, complete: complete.length },
    flow: { goal, steps: addSafeguards(goal, steps) },
  };
}
