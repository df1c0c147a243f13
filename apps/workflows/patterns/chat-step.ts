/**
 * The `chat` step: a moderated discussion with five speaker selection modes and four end conditions. Its output is the
 * transcript.
 */
import { discoverAll } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { FlowStep } from '../definition/flow-fields.ts';
import { fillIn, outputText } from '../definition/placeholders.ts';
import { findFitting } from '../running/find-worker.ts';
import { type FlowTask, giveTask, phraseTask } from '../running/give-task.ts';
import { allEnded, type StepRun, stepFailure } from '../running/run-context.ts';
import { describeMembers, isAgreement, readNamedLines, readOption } from './answer-forms.ts';

export async function runChatStep(run: StepRun, step: FlowStep<'chat'>) {
  const { journal, agent } = run;
  const { text, given } = phraseTask(run, step.chat);
  const names = Object.keys(step.among);
  const transcript: { readonly name: string; readonly text: string }[] = [];
  const agreeing = new Set<string>();
  const whoIs = (name: string) => fillIn(step.among[name]!.who, run.scope);
  const ask = <Value>(task: Omit<FlowTask<Value>, 'text' | 'given'>) =>
    giveTask(run, {
      ...task,
      text,
      given: { ...given, members: describeMembers(step.among), said: [...transcript] },
    });
  /** The participants who may speak next, longest silent first. Participants who already agree are excluded. */
  const listWaiting = () => {
    const lastTurnOf = (name: string) => transcript.findLastIndex((turn) => turn.name === name);
    return names.filter((name) => !agreeing.has(name)).sort((a, b) => lastTurnOf(a) - lastTurnOf(b));
  };
  const highest = (scores: readonly number[]) => listWaiting()[scores.indexOf(Math.max(...scores))];

  /** The speaker selection modes. Each returns `undefined` when no speaker is left. */
  const choosers: Record<typeof step.speaker, (part: string) => Promise<string | undefined>> = {
    turn: async () => listWaiting()[0],
    relevance: (part) =>
      journal.once(`${run.key}/${part}`, async () => {
        const members = await Promise.all(
          listWaiting().map((name) => findFitting(agent, { who: whoIs(name) })),
        );
        const [near] = await discoverAll(
          agent,
          [oneLine(transcript.at(-1)?.text || text, 500).toWellFormed()],
          {
            similarityMin: 0,
            among: members.flatMap(([member]) => member?.did ?? []),
          },
        );
        return highest(
          members.map(
            ([member]) => near?.hits.find((hit) => hit.agent === member?.did)?.factors.similarity ?? 0,
          ),
        );
      }),
    async model(part) {
      const answer = `Who should speak next? Exactly one of: ${names.join(', ')}.`;
      return (
        await ask({
          part,
          who: fillIn(step.by!, run.scope),
          answer,
          read: (output) => readOption(output, names),
        })
      ).value;
    },
    async hand(part) {
      const answer = 'How much have you to add? One number, from 0 (nothing) to 10.';
      const read = (output: unknown) => /^\W*(10|\d)\b/.exec(outputText(output))?.[1];
      const hands = await allEnded(
        listWaiting().map((name) => ask({ part: `${part}.${name}`, who: whoIs(name), answer, read })),
      );
      const heights = hands.map(({ value }) => Number(value));
      return Math.max(...heights) > 0 || step.until !== undefined ? highest(heights) : undefined;
    },
    async moderator(part) {
      const {
        value: [name, words],
      } = await ask({
        part,
        who: fillIn(step.by!, run.scope),
        answer: `You moderate. Write "name: your question" to one of ${names.join(', ')}; or DONE: and the conclusion.`,
        read: (output) => [...readNamedLines(output, [...names, 'DONE'])][0],
      });
      transcript.push({ name: 'moderator', text: words });
      return name === 'DONE' ? undefined : name;
    },
  };

  let author: Did | undefined;
  async function talk(): Promise<string> {
    const now = (turn: number) => journal.once(`${run.key}/time.${turn}`, () => Date.now());
    const endings = [
      step.until && 'If you agree with the last proposal and have nothing to add, write only AGREE.',
      step.word && `When the matter is settled, end with ${step.word}.`,
    ];
    for (let turn = 0; turn < step.rounds * names.length; turn++) {
      if (step.time !== undefined) {
        const elapsedMs = (await now(turn)) - (await now(0));
        if (elapsedMs >= step.time) return 'its time is up';
      }
      const name = await choosers[step.speaker](`choose.${turn}`);
      if (name === undefined) {
        return step.speaker === 'hand' ? 'nobody raises a hand' : 'the moderator has closed it';
      }
      const answer = [`Your next contribution to the discussion, as ${name}.`, ...endings]
        .filter(Boolean)
        .join(' ');
      const { value, from } = await ask({ part: `say.${turn}`, who: whoIs(name), answer, read: outputText });
      transcript.push({ name, text: value });
      author = from;
      // A new statement resets the agreement to its author alone.
      if (step.until === undefined || !isAgreement(value)) agreeing.clear();
      if (agreeing.add(name).size === names.length) return 'all agree';
      if (step.word !== undefined && value.includes(step.word)) return `${name} said ${step.word}`;
    }
    return 'its rounds are over';
  }
  const reason = await talk();
  const isSettled =
    agreeing.size === names.length ||
    (step.word !== undefined && transcript.at(-1)?.text.includes(step.word));
  if (step.until !== undefined && !isSettled) {
    throw stepFailure(`The chat ended without agreement: ${reason}.`);
  }
  return {
    output: transcript.map((turn) => `${turn.name}: ${turn.text.replaceAll('\n', '\n  ')}`).join('\n'),
    author,
    reason,
  };
}
