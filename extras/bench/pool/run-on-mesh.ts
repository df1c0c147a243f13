/** A batch of dialogues with no option, on the real runner and routers, in virtual time. */
import { batchLimits } from '../../../apps/batches/stored-batch.ts';
import type { RunShown } from '../../../apps/runs/index.ts';
import { defineAgent, defineSkill, type LlmMessage, openRuns } from '../../../index.ts';
import { charsPerToken } from '../../../sim/model-servers/prefix-cache.ts';
import { type SimulatedModel, type TestMesh, testMesh } from '../../../testing/index.ts';
import { describeGpu, planDialogue, type Trial } from './jobs.ts';

const gpusPerMachine = 8;
const progressSeconds = 10;
const converse = defineSkill({ name: 'converse', description: 'Holds a dialogue', readOnly: true });

export const toText = (start: string, tokens: number) => start.padEnd(tokens * charsPerToken, ' so it is');

function defineTalker(trial: Trial, dialoguesPerInput: number) {
  const handler = converse.handle(async (input, self) => {
    const firstId = Number(input) * dialoguesPerInput;

    for (let id = firstId; id < firstId + dialoguesPerInput; id++) {
      const { opening, turns } = planDialogue(trial, id);
      const messages: LlmMessage[] = [
        { role: 'system', content: toText(`Text ${opening}.`, trial.job.opening) },
      ];

      for (const { asked, written, pauseMs } of turns) {
        if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs));
        messages.push({ role: 'user', content: toText(`${written} tokens for ${id}.`, asked) });
        messages.push({ role: 'assistant', content: await self.llm(messages) });
      }
    }
    return 'done';
  });
  return defineAgent({ name: 'talker', skills: [handler] });
}

/** Starts one replica for each GPU. A replica runs only 16 tool calls at once, so fewer would limit the batch. */
async function startPool(mesh: TestMesh, trial: Trial, dialoguesPerInput: number) {
  const reply = ({ prompt }: { readonly prompt: string }) => Number.parseInt(prompt, 10);
  const nodes = Array.from({ length: trial.serverCount }, (_, at) => Math.floor(at / gpusPerMachine));
  const servers = await Promise.all(
    nodes.map((node, at) => mesh.shareModel({ ...describeGpu(trial, at), node, reply })),
  );
  await mesh.deploy(defineTalker(trial, dialoguesPerInput), { replicas: nodes });
  return servers;
}

export interface MeshInit {
  /** If a batch cannot have so many inputs, each input holds several dialogues in a row. */
  readonly dialogueCount: number;
  /** They run before the batch, and beside it. */
  before(mesh: TestMesh): Promise<void>;
  beside(mesh: TestMesh): Promise<void>;
  /** Called every ten virtual seconds, with the tokens for each GPU and second so far. */
  onProgress?(rates: readonly number[]): void;
}

/** Resolves with the tokens for each GPU and second. @throws Error if an input fails, or the inputs run out */
export function runOnMesh(trial: Trial, init: MeshInit): Promise<number[]> {
  const { dialogueCount, before, beside, onProgress } = init;
  const { serverCount, seconds, seed } = trial;
  const machineCount = Math.ceil(serverCount / gpusPerMachine);
  const dialoguesPerInput = Math.ceil(dialogueCount / batchLimits.inputsMax);
  const inputCount = Math.ceil(dialogueCount / dialoguesPerInput);

  return testMesh({ nodes: Math.max(3, machineCount), seed, roundTripMs: 1 }, async (mesh) => {
    const servers = await startPool(mesh, trial, dialoguesPerInput);
    await before(mesh);

    const runs = openRuns(mesh.user.agent);
    const id = await runs.startBatch(
      converse,
      Array.from({ length: inputCount }, (_, at) => String(at)),
    );
    const startedAtMs = Date.now();

    async function waitForEnd(): Promise<void> {
      for (let second = progressSeconds; second <= seconds; second += progressSeconds) {
        await mesh.sleep(1_000 * progressSeconds);
        onProgress?.(readRates(servers, startedAtMs, second));
      }
    }
    await Promise.all([waitForEnd(), beside(mesh)]);
    const rates = readRates(servers, startedAtMs, seconds);

    const { counts } = ((await runs.show(id)) as RunShown & { kind: 'batch' }).batch;
    if (counts.failed + counts.unknown > 0 || counts.waiting === 0) {
      throw new Error(`The batch is no measurement: ${JSON.stringify(counts)}`);
    }
    await runs.cancel(id);
    return rates;
  });
}

function readRates(servers: readonly SimulatedModel[], startedAtMs: number, seconds: number): number[] {
  const rates = Array.from({ length: seconds }, () => 0);
  for (const { endedAtMs, outputTokens } of servers.flatMap(({ log }) => log)) {
    const second = Math.floor((endedAtMs - startedAtMs) / 1_000);
    if (second >= 0 && second < seconds) rates[second]! += outputTokens / servers.length;
  }
  return rates;
}
