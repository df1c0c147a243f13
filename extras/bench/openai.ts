/** `bench openai`: lookups per second at `/v1` with concurrent clients and an instant mock LLM. The servers take turns. */
import { spawn } from 'node:child_process';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { medianOf } from '../../analysis/statistics.ts';
import { readFirstLine } from '../../node/local/spawn-node.ts';
import type { AskBenchInit } from './ask.ts';
import { answerOf, listReleases, lockerCount, questionOf, startMesh, withLookupLlm } from './lookup-mesh.ts';
import { atLeast, type BenchReport, describeMachine, round, skippedGoal, spread } from './report.ts';

interface Server {
  readonly httpUrl: string;
  readonly token: string;
}

const clientCount = 32;
/** Against 0.6.0. */
const ratioMin = 1.5;

export async function runOpenAiBench(init: AskBenchInit): Promise<BenchReport> {
  const { roundCount = 3, roundSize = 200, progress } = init;
  const releases = await listReleases(init.release);
  const rates = await withLookupLlm(async (llm, folder, endings) => {
    const servers = new Map<string, Server>();
    for (const [at, one] of releases.entries()) {
      progress?.(`starting three nodes of ${one.command}`);
      const { nodes } = await startMesh(one, join(folder, `mesh-${at}`), llm.url, endings);
      servers.set(at === 0 ? 'ampmesh' : 'release', nodes[0]!);
    }
    servers.set('langGraph', await startLangGraph(join(folder, 'mesh-0/lockers'), llm.url, endings));
    const measured = new Map([...servers.keys()].map((name) => [name, [] as number[]]));
    // Round 0 warms up.
    for (let at = 0; at <= roundCount; at++)
      for (const [name, server] of servers) {
        const callsBefore = llm.calls.length;
        const rate = await askAll(server, at * roundSize, roundSize);
        if (llm.calls.length - callsBefore < roundSize) throw new Error(`${name} answered from a cache.`);
        progress?.(`round ${at}: ${name} answers ${round(rate)} questions per second`);
        if (at > 0) measured.get(name)!.push(rate);
      }
    return measured;
  });
  const [own, other] = [rates.get('ampmesh')!, rates.get('release')];
  const name = 'questions per second, as a multiple of the other release';
  const figures = [...rates].flatMap(([server, all]) => [
    [`${server}.perSecond`, round(medianOf(all))],
    [`${server}.spread`, round(spread(all))],
  ]);
  return {
    bench: 'openai',
    machine: describeMachine(),
    figures: { ...Object.fromEntries(figures), clientCount, questionCount: roundCount * roundSize },
    goals: [
      other === undefined
        ? skippedGoal(name, `>= ${ratioMin}`, 'no --release was given')
        : atLeast(name, round(medianOf(own) / medianOf(other)), ratioMin),
    ],
  };
}

/** Checks every answer, and returns questions per second. Each question is numbered, so no cache knows it. */
async function askAll({ httpUrl, token }: Server, first: number, count: number): Promise<number> {
  const startedMs = performance.now();
  const numbers = Array.from({ length: count }, (_, at) => first + at).values();
  async function runClient(): Promise<void> {
    for (const number of numbers) {
      const content = `${questionOf(number % lockerCount)} (q${number})`;
      const response = await fetch(`${httpUrl}/v1/chat/completions`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        body: JSON.stringify({ model: 'ampmesh', messages: [{ role: 'user', content }] }),
      });
      const text = await response.text();
      if (!response.ok || !text.includes(answerOf(number % lockerCount)))
        throw new Error(`"${content}" got a wrong answer: ${text}`);
    }
  }
  await Promise.all(Array.from({ length: clientCount }, runClient));
  return (1_000 * count) / (performance.now() - startedMs);
}

async function startLangGraph(folder: string, llmUrl: string, endings: (() => unknown)[]): Promise<Server> {
  const script = new URL(`./baseline/langgraph-server${extname(import.meta.url)}`, import.meta.url);
  const child = spawn(process.execPath, [fileURLToPath(script), folder, llmUrl]);
  endings.push(() => child.kill());
  return { httpUrl: await readFirstLine('The LangGraph server', child, child.stdout, String), token: '' };
}
