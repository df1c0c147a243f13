/** Open assistants and the team's lessons for the web UI, read through the viewer's own agent. */
import { listEditsByAgent } from '../../apps/build/board/file-traces.ts';
import { describeLimits, listDocuments } from '../../apps/documents/client/index.ts';
import { listOpenAssistants } from '../../apps/sources/client/index.ts';
import { type Agent, reasonOf } from '../../client/connection/index.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { digestOf, withoutDigests } from '../assistants/notes/lesson.ts';
import { findClaim, isDisputed, listPublished } from '../assistants/notes/lesson-claims.ts';
import { isLessonFile } from '../assistants/notes/note-folders.ts';
import { listNoteFolders, readLesson } from '../assistants/notes/recall.ts';
import type { PageViewer } from './person.ts';

export type ShownAssistants = Awaited<ReturnType<typeof listAssistants>>;
export type ShownLessons = Awaited<ReturnType<typeof listLessons>>;

const listedMax = 1_000;
const lessonsShownMax = 50;

export async function listAssistants({ person }: PageViewer) {
  const agent = await person!.agent();
  const assistants = await listOpenAssistants(agent);
  if (assistants.length === 0) return [];

  const edits = await listEditsByAgent(agent);
  return assistants.map(({ did, name, capabilities }) => ({
    did,
    name,
    announced: capabilities,
    files: edits.get(did) ?? [],
  }));
}

/** The newest lessons that the viewer may read. */
export async function listLessons({ person }: PageViewer) {
  const agent = await person!.agent();
  const claims = await listPublished(agent, listedMax);
  const authors = await agent.listAgents([...new Set(claims.map(({ author }) => author).filter(isDid))]);
  const { files, gaps } = await listLessonFiles(agent);

  const published = claims.map(({ author, at, body }) => ({
    file: `lesson-${digestOf(body.text)}.md`,
    by: authors.find(({ did }) => did === author)?.name ?? author,
    date: new Date(at).toISOString(),
    read: async () => body.text,
  }));
  const shared = files
    .filter(({ file }) => published.every((publication) => publication.file !== file))
    .map(({ agent: owner, name, file, date = '' }) => ({
      by: name,
      date,
      read: () => readLesson(agent, owner, file),
    }));
  const all = [...published, ...shared].sort((a, b) => b.date.localeCompare(a.date));

  const lessons = [];
  for (const { by, date, read } of all.slice(0, lessonsShownMax)) {
    const text = await read().catch(
      (error: unknown) => void gaps.push(`A lesson of ${by} was not read: ${reasonOf(error)}`),
    );
    if (text === undefined) continue;
    const claim = await findClaim(agent, digestOf(text));
    const votes = { support: claim?.support ?? 0, isDisputed: isDisputed(claim) };
    lessons.push({ by, date: date.slice(0, 10), text: withoutDigests(text), ...votes });
  }
  return { lessons, count: all.length, gaps };
}

async function listLessonFiles(agent: Agent) {
  const owners = (await listNoteFolders(agent)).map(({ did }) => did);
  if (owners.length === 0) return { files: [], gaps: [] as string[] };
  try {
    const result = await listDocuments(agent, { owners });
    return {
      files: result.files.filter(({ file }) => isLessonFile(file)),
      gaps: [...describeLimits(result)],
    };
  } catch (error) {
    return { files: [], gaps: [`The shared notes were not listed: ${reasonOf(error)}`] };
  }
}
