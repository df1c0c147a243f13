/** The MCP tools for team memory. They need the assistant's disk, so only `ampmesh mcp` on stdio offers them. */
import * as z from 'zod';
import { goodScore } from '../../../apps/documents/client/passage.ts';
import { maskCredentials } from '../../../apps/masking/credentials.ts';
import { openMemory } from '../../../client/graph/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fenceText } from '../../../protocol/models/fence.ts';
import { assistantTag } from '../../../protocol/own-marks.ts';
import type { McpCall, McpTool } from '../../mcp/mcp-call.ts';
import { awaitReceipt } from '../../mcp/tools.ts';
import { chooseNotes } from './choose-notes.ts';
import { citationsMax, withoutDigests } from './lesson.ts';
import { listNoteFolders, type Note } from './recall.ts';
import { listOwnFolder, type TeamMemory } from './team-memory.ts';

const tool = <Input extends z.ZodObject>(mcpTool: McpTool<Input>): McpTool => mcpTool;
const words = (max: number) => z.string().trim().min(1).max(max).optional();
const noteId = z.string().regex(/^\w+$/).max(64).optional();

export function createNoteTools(memory: TeamMemory): Readonly<Record<string, McpTool>> {
  return {
    // `recall` can send a message, so it cannot be marked as read-only.
    read_notes: tool({
      description: "Search your team's lessons, or read one by id.",
      input: z.strictObject({ query: words(1_000), id: noteId }),
      isReadOnly: true,
      async run({ id, query }) {
        if (id !== undefined) return [describeNote(await memory.read(id))];
        if (query === undefined) throw new AmpError('AMP-1502', 'Give `query` or `id`.');
        return (await searchNotes(memory, query)).lines;
      },
    }),

    recall: tool({
      description: 'Like read_notes, but an unanswered question goes to another assistant.',
      input: z.strictObject({
        query: words(1_000),
        question: words(1_000),
        id: noteId,
      }),
      async run({ id, question, query = question }, call) {
        if (id !== undefined) return [describeNote(await memory.read(id))];
        if (query === undefined) throw new AmpError('AMP-1502', 'Give `query`, `question` or `id`.');

        const { lines, isAnswered } = await searchNotes(memory, query);
        if (question === undefined) return lines;
        return [...lines, ...(await askLikeliest(await maskCredentials(question), isAnswered, call))];
      },
    }),

    add_lesson: tool({
      description:
        'After solving something that was not obvious, save it for your team. Or judge a lesson: id and verdict.',
      input: z.strictObject({
        problem: words(400).describe('The symptom, with the exact error line'),
        fix: words(800).describe('Cause and fix, in up to 3 sentences'),
        files: z
          .array(z.string().max(300))
          .max(citationsMax)
          .optional()
          .describe('What it rests on: PATH or PATH:10-20'),
        id: noteId,
        verdict: z.enum(['confirm', 'dispute']).optional(),
      }),
      async run({ problem, fix, files = [], id, verdict }, call) {
        if (id && verdict && (problem ?? fix) === undefined) return [await judge(memory, id, verdict, call)];
        if (problem === undefined || fix === undefined || (id ?? verdict) !== undefined) {
          throw new AmpError('AMP-1502', 'Give either `problem` and `fix`, or `id` and `verdict`.');
        }

        const { shelf, isPublished, withholding, ...added } = await memory.lessons.add(problem, fix, files);
        const saved = `Saved as lesson ${added.id}.`;
        if (shelf === 'withheld') {
          return [`${saved} It is withheld, because the same text has been disputed or erased.`];
        }
        if (isPublished) return [`${saved} It is published to the whole mesh.`];
        if (shelf === 'private') {
          return [
            `${saved} It stays on this machine, because ${withholding ?? 'your user does not share lessons'}.`,
          ];
        }

        const own = await listOwnFolder();
        const isServed = (await listNoteFolders(call.agent)).some(
          ({ did, isOnline }) => isOnline && own.includes(did),
        );
        if (isServed) return [`${saved} Colleagues find it while this machine is on.`];
        return [
          `${saved} Colleagues cannot find it yet, because no service shares the notes. "ampmesh status" shows why.`,
        ];
      },
    }),
  };
}

async function searchNotes(memory: TeamMemory, query: string) {
  const { notes, gaps } = await memory.search(query, 'requested');
  const shown = chooseNotes(query, notes);
  shown.forEach(memory.noteShown);
  return {
    isAnswered: shown.some(({ state, score }) => state === 'valid' && score >= goodScore),
    lines: [
      ...(shown.length === 0 ? ['No note matches.'] : shown.map(describeNote)),
      ...(gaps.length === 0 ? [] : [fenceText({ origin: 'what was not searched', text: gaps.join('\n') })]),
    ],
  };
}

function describeNote({ id, state, text, author, date, score, claim }: Note): string {
  if (state === 'changed') return `Lesson ${id} is withheld, because the text that it cites has changed.`;
  if (state === 'disputed') return `Lesson ${id} is withheld, because it is disputed.`;

  const facts = [
    date,
    `score ${score.toFixed(2)}`,
    claim && `${claim.support} confirmed, ${claim.dispute} disputed`,
    state === 'unchecked' && 'about another repository, so its files were not checked',
  ];
  return fenceText({
    origin: `note ${id} (${facts.filter(Boolean).join('; ')})`,
    sender: author,
    text: withoutDigests(text),
  });
}

async function judge(
  memory: TeamMemory,
  id: string,
  verdict: 'confirm' | 'dispute',
  { agent }: McpCall,
): Promise<string> {
  if (memory.lessons.isOnThisMachine(id)) {
    if (verdict === 'confirm') return 'This lesson is from your machine, so only others can confirm it.';
    if (await memory.lessons.remove(id)) return 'Your lesson is withdrawn.';
    return "The lesson's file is deleted. A published copy stays until the assistant that wrote it runs again.";
  }

  const { claim } = await memory.read(id);
  if (claim === undefined) {
    throw new AmpError('AMP-1502', 'This note is not a lesson, so it takes no verdict. Write to its owner.');
  }
  await openMemory(agent, 'commons').attest(claim.id, verdict === 'confirm' ? 'support' : 'dispute');
  return 'Your verdict is recorded.';
}

/** Assistants are ranked by their announced skills and current work. */
async function askLikeliest(
  question: string,
  isAnswered: boolean,
  call: McpCall,
): Promise<readonly string[]> {
  const { agent, assistant } = call;
  const [found] = await agent.discover([question], { needs: { tags: [assistantTag] }, without: [agent.did] });
  const to = found?.hits.find(({ isFit }) => isFit !== false)?.agent;

  if (to === undefined) {
    return isAnswered ? [] : ['No open assistant has announced related work, so nobody was asked.'];
  }
  if (isAnswered) return [`If these do not answer it, send_message to ${to}, which is most likely to know.`];

  const id = await assistant.messages.send(agent, { to }, { type: 'question', content: question });
  return ['The assistant that is most likely to know was asked.', ...(await awaitReceipt(id, call))];
}
