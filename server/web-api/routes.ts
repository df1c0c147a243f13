/** The web UI's API routes. Each returns only what the permission table lets the viewer see through other APIs. */

import { hash } from 'node:crypto';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import express, { type Request } from 'express';
import type * as z from 'zod';
import type { IntegrationHandler, IntegrationHost } from '../../node/http/integrations.ts';
import { defaultPersonName } from '../../node/http/page-sessions.ts';
import { hasRight } from '../../node/permissions/index.ts';
import type { pageRoutes } from '../../node/permissions/page-operations.ts';
import type { SpaceId } from '../../protocol/brand.ts';
import { matchSchema } from '../../protocol/decode.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { parseEnvironment, qualify } from '../../protocol/identity/environment.ts';
import type { JsonObject } from '../../protocol/json.ts';
import { poolPeriodSchema } from '../../protocol/models/pool-report.ts';
import { accessOfCall, type Callers } from '../callers/callers.ts';
import { readScores } from '../skills/scores.ts';
import { listFolderAccess, refuseForeignToken, showAccessOverview } from './access.ts';
import { fileOrderSchema, openAgentFolder } from './agent-folder.ts';
import { openProof, showAgent, showAgents, showTrackRecords } from './agents.ts';
import { listAssistants, listLessons } from './assistants.ts';
import { listBoards, showBoard } from './boards.ts';
import { chatActSchema } from './chat/chats.ts';
import { streamChat } from './chat/stream-chat.ts';
import { comparisonQuery, showComparison } from './comparison.ts';
import { showDeployments } from './deployments.ts';
import { openJobViews } from './jobs.ts';
import { listMemories, lookIntoMemory, memoryLookSchema } from './memory.ts';
import { openMeshWork } from './mesh-work.ts';
import { openNow } from './overview.ts';
import {
  changeOwnFolders,
  folderChangeSchema,
  folderChoiceSchema,
  listOwnFolders,
  previewOwnFolder,
} from './own-folders.ts';
import { openPerson, type PageViewer } from './person.ts';
import {
  inputsQuery,
  listInputs,
  listRunning,
  listRuns,
  runsOf,
  sendResults,
  showInput,
  showRun,
} from './runs.ts';
import {
  filesAs,
  filesSchema,
  linksAs,
  linksSchema,
  originalSchema,
  searchAs,
  searchSchema,
  sendOriginal,
} from './search.ts';
import { listFolders, listToolServers } from './shared.ts';
import { skillCallSchema } from './skill-calls.ts';
import { operateAs, sourcesBodySchema } from './sources.ts';
import { listSearches, showSwarm } from './swarms.ts';
import { readCertificate, showTimeline } from './timeline.ts';
import { watchTraffic } from './traffic.ts';
import { actSchema, perform } from './user-actions.ts';

const readJson = promisify(express.json({ limit: '1mb' }));

/** @param atEnd takes what is to be done when the node stops */
export function openPageIntegration(
  callers: Callers,
  host: IntegrationHost,
  atEnd: (end: () => unknown) => void,
): IntegrationHandler {
  const { observability } = host;
  const personOf = callers.keep('page', (caller) => openPerson(caller, observability));
  const people = new Set<string>();
  const traffic = watchTraffic(observability);
  const jobs = openJobViews(observability);
  const showNow = openNow(host, jobs, traffic);
  const folder = openAgentFolder(host);
  const work = openMeshWork(host);
  atEnd(folder.close);

  /** An agent calls only within its environment, so the person has one in each. */
  async function callsOf({ name, person }: PageViewer, { query, res }: Request) {
    const environment = parseEnvironment(String(query.environment ?? ''));
    const { calls } = await personOf(res!, environment ? qualify('agent', 'page-caller', environment) : name);
    person?.callsIn.set(environment, calls);
    return calls;
  }

  const answers: Record<keyof typeof pageRoutes, (viewer: PageViewer, request: Request) => unknown> = {
    'GET /page/now': showNow,
    'GET /page/timeline': (viewer) => showTimeline(observability, viewer),
    'GET /page/health': work.showHealth,
    'GET /page/pools': ({ access }, { query }) =>
      host.models.pools(access, check(poolPeriodSchema, query.period)),
    'GET /page/certificates/:id': (_, { params }) => readCertificate(observability, String(params.id)),
    'GET /page/chats': ({ person }, { query }) =>
      person!.chats.list(typeof query.q === 'string' ? query.q : ''),
    'GET /page/chats/:id': (viewer, { params, res }) =>
      streamChat(observability, viewer, String(params.id), res!),
    'POST /page/chats': async ({ person, access }, request) => {
      // An issued token works on every node, so it must not run code on their machines.
      const isOwner = access.hash === undefined && hasRight(access, 'operate');
      const nodeFlags = ['--node', host.agentUrl, '--token-file', resolve(host.data, 'agent-token')];
      return person!.chats.perform(
        await read(request, chatActSchema),
        isOwner ? nodeFlags : undefined,
        hasRight(access, 'approve'),
      );
    },
    'GET /page/folders': (viewer) => listFolders(observability, viewer),
    'GET /page/tools': listToolServers,
    'POST /page/original': async (viewer, request) =>
      sendOriginal(viewer, await read(request, originalSchema), request.res!),
    'GET /page/track-records': () => showTrackRecords(observability),
    'GET /page/proof': openProof(host),
    'GET /page/agents': (viewer) => showAgents(observability, viewer, { traffic, people }),
    'GET /page/agents/:id': (viewer, { params }) => showAgent(observability, viewer, jobs, String(params.id)),
    'GET /page/agents/:id/work': (viewer, { params }) => work.showWork(viewer, String(params.id)),
    'GET /page/skills/:name': async (viewer, request) =>
      (await callsOf(viewer, request)).describe(String(request.params.name)),
    'GET /page/skill-calls/:id': async (viewer, request) =>
      (await callsOf(viewer, request)).show(String(request.params.id)),
    'POST /page/skill-calls': async (viewer, request) =>
      (await callsOf(viewer, request)).perform(await read(request, skillCallSchema)),
    'GET /page/deployments': (viewer) => showDeployments(observability, viewer),
    'GET /page/jobs': (viewer) => jobs.list(viewer).map((head) => jobs.summarise(viewer, head)),
    'GET /page/jobs/:id': (viewer, { params, query: { entry } }) =>
      typeof entry === 'string'
        ? jobs.readWhole(viewer, String(params.id), entry)
        : jobs.tell(viewer, String(params.id)),
    'GET /page/assistants': listAssistants,
    'GET /page/lessons': listLessons,
    'GET /page/boards': (viewer) => listBoards(observability, viewer),
    'GET /page/boards/:name': (viewer, { params, query }) =>
      showBoard(observability, viewer, String(params.name), query.task),
    'GET /page/swarms': listSearches,
    'GET /page/swarms/:id': (viewer, { params, query }) =>
      showSwarm(viewer, String(params.id), query.attempt),
    'GET /page/scores': async (viewer, { query }) => readScores(await runsOf(observability, viewer), query),
    'GET /page/comparison': async (viewer, { query }) =>
      showComparison(await runsOf(observability, viewer), check(comparisonQuery, query)),
    'GET /page/runs': (viewer) => listRuns(observability, viewer),
    // The bill is read apart, because it waits for every node that serves a model.
    'GET /page/runs/:id': async (viewer, { params, query }) =>
      query.bill === undefined
        ? showRun(observability, viewer, String(params.id))
        : { bill: await (await runsOf(observability, viewer)).bill(String(params.id)) },
    'GET /page/runs/:id/running': async (viewer, { params }) =>
      listRunning(await runsOf(observability, viewer), String(params.id)),
    'GET /page/runs/:id/inputs': async (viewer, { params, query }) =>
      listInputs(await runsOf(observability, viewer), String(params.id), check(inputsQuery, query)),
    'GET /page/runs/:id/inputs/:number': async (viewer, { params }) =>
      showInput(await runsOf(observability, viewer), String(params.id), Number(params.number)),
    'GET /page/runs/:id/results': async (viewer, { params, query, res }) =>
      sendResults(await runsOf(observability, viewer), String(params.id), query.format === 'csv', res!),
    'GET /page/spaces': (viewer) => listMemories(observability, viewer),
    'POST /page/memory': async (viewer, request) =>
      lookIntoMemory(observability, viewer, await read(request, memoryLookSchema)),
    'POST /page/search': async (viewer, request) => searchAs(viewer, await read(request, searchSchema)),
    'POST /page/sources/:operation': async (viewer, request) => {
      const closed = new AbortController();
      request.res!.once('close', () => closed.abort());
      return operateAs(
        viewer,
        String(request.params.operation),
        await read(request, sourcesBodySchema),
        closed.signal,
      );
    },
    'POST /page/files': async (viewer, request) => filesAs(viewer, await read(request, filesSchema)),
    'POST /page/document-links': async (viewer, request) => linksAs(viewer, await read(request, linksSchema)),
    'POST /page/acts': async (viewer, request) =>
      perform(observability, viewer, await read(request, actSchema)),
    'GET /page/own-folders': (viewer) => listOwnFolders(viewer, host.agentUrl),
    'POST /page/own-folders': async (viewer, request) =>
      changeOwnFolders(viewer, host.agentUrl, await read(request, folderChangeSchema)),
    'POST /page/own-folders/preview': async (viewer, request) =>
      previewOwnFolder(viewer, host.agentUrl, await read(request, folderChoiceSchema)),
    'GET /page/access': () => listFolderAccess(host, people),
    'GET /page/permissions': (viewer) => showAccessOverview(host, viewer),
    'GET /page/files': folder.list,
    'POST /page/files/:name': async (viewer, request) => {
      refuseForeignToken(host, viewer);
      return folder.change(String(request.params.name), await read(request, fileOrderSchema));
    },
  };

  return async (request, response) => {
    const access = accessOfCall(response);
    const name: string = response.locals.person ?? defaultPersonName(access);
    try {
      const person = hasRight(access, 'ask') ? await personOf(response, name) : undefined;
      person?.noteVisit();
      if (person !== undefined) people.add(person.did);
      const isMember = (space: string) =>
        person !== undefined && observability.peer.spaces.machine.isMember(space as SpaceId, person.did);
      const route =
        `${request.method.replace('HEAD', 'GET')} ${request.route.path}` as keyof typeof pageRoutes;
      const answer = await answers[route]({ access, name, person, agent: person?.did, isMember }, request);
      if (response.headersSent) return;
      const text = JSON.stringify(answer ?? {});
      // If the content is unchanged, send 204, so that the browser does not render it again.
      const version = hash('sha1', text, 'base64url');
      if (request.headers['x-version'] === version) response.status(204).end();
      else response.set('x-version', version).type('json').end(text);
    } catch (error) {
      if (!(error instanceof AmpError) || response.headersSent) throw error;
      response
        .status(isErrorNamed(error, 'job-not-shown', 'no-such-task') ? 404 : 400)
        .json({ code: error.code, error: error.what });
    }
  };
}

async function read<Value>(request: Request, schema: z.ZodType<Value>): Promise<Value> {
  await readJson(request, request.res!).catch((error: Error) => {
    throw new AmpError('AMP-1502', `Send JSON of at most 1 MB, and longer texts as files: ${error.message}.`);
  });
  return check(schema, request.body ?? {});
}

function check<Value>(schema: z.ZodType<Value>, given: unknown): Value {
  const found = matchSchema(schema, given as JsonObject);
  if (found.ok) return found.value;
  throw new AmpError(
    'AMP-1502',
    `The node does not accept the value of “${found.refusal.path}”. ${found.refusal.message}`,
  );
}
