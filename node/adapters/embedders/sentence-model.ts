/** The embedding models that ampmesh runs itself, with ONNX Runtime on the CPU. No text leaves the machine. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { multilingualSpace, sentenceSpace } from '../../../discovery/embed/index.ts';
import { withBertGraph } from './bert-graph.ts';

export interface SentenceModel {
  /** On the Hugging Face hub. */
  readonly name: string;
  /** A commit, so that every node computes the same vectors. */
  readonly revision: string;
  readonly space: string;
  readonly weights: string;
  readonly weightsSha256: string;
  /** The model's other files. */
  readonly otherSha256: Readonly<Record<string, string>>;
  /** `max_seq_length` of the model's authors. */
  readonly tokensMax: number;
}

export const sentenceModels = {
  auto: {
    name: 'Xenova/all-MiniLM-L6-v2',
    revision: '751bff37182d3f1213fa05d7196b954e230abad9',
    space: sentenceSpace,
    weights: 'onnx/model_quantized.onnx',
    weightsSha256: 'afdb6f1a0e45b715d0bb9b11772f032c399babd23bfc31fed1c170afc848bdb1',
    otherSha256: {
      'config.json': '7135149f7cffa1a573466c6e4d8423ed73b62fd2332c575bf738a0d033f70df7',
      'tokenizer_config.json': '9261e7d79b44c8195c1cada2b453e55b00aeb81e907a6664974b4d7776172ab3',
      'tokenizer.json': 'da0e79933b9ed51798a3ae27893d3c5fa4a201126cef75586296df9b4d2c62a0',
    },
    tokensMax: 256,
  },
  multilingual: {
    name: 'sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2',
    revision: 'e8f8c211226b894fcb81acc59f3b34ba3efd5f42',
    space: multilingualSpace,
    weights: 'model.safetensors',
    weightsSha256: 'eaa086f0ffee582aeb45b36e34cdd1fe2d6de2bef61f8a559a1bbc9bd955917b',
    otherSha256: {
      'config.json': '6300193cb75e01cf80c96decef7187dfb33094d97cc1490b7ead6ff134476e4e',
      'tokenizer_config.json': '5036ea374ffedd706e3bef33e2e0d6953cb868ef8a490e76e32ba0faa37a6b9b',
      'tokenizer.json': '2c3387be76557bd40970cec13153b3bbf80407865484b209e655e5e4729076b8',
    },
    tokensMax: 128,
  },
} as const satisfies Record<string, SentenceModel>;
export type SentenceModelKind = keyof typeof sentenceModels;

/** More characters than any model has tokens for. */
export const sentenceCharsMax = 2_000;

/** An optional dependency: its binaries cover x64 and arm64 on Linux (glibc), macOS and Windows. */
const runtimePackage: string = 'onnxruntime-node';

interface Runtime {
  readonly Tensor: new (type: 'int64', data: BigInt64Array, dims: number[]) => unknown;
  readonly InferenceSession: {
    create(model: string, options: object): Promise<Session>;
  };
}

interface Session {
  readonly inputNames: readonly string[];
  run(feeds: object): Promise<{ last_hidden_state: { dims: number[]; data: Float32Array } }>;
}

export function isSentenceModelInstalled(): boolean {
  try {
    return import.meta.resolve(runtimePackage) !== '';
  } catch {
    return false;
  }
}

/**
 * Loads the model from `folder` into this process. Texts run one at a time, because
 * the results of a quantised model would otherwise depend on their batch.
 */
export async function loadSentenceModel(
  model: SentenceModel,
  folder: string,
): Promise<(text: string) => Promise<Float32Array>> {
  const { Tensor, InferenceSession }: Runtime = (await import(runtimePackage)).default;
  const { Tokenizer } = await import('@huggingface/tokenizers');
  const readJson = (file: string) => JSON.parse(readFileSync(join(folder, file), 'utf8'));
  const tokenizer = new Tokenizer(readJson('tokenizer.json'), readJson('tokenizer_config.json'));
  // The model uses one thread, because further threads spin while they wait, and take the cores of the LLM.
  const create = (file: string) => InferenceSession.create(file, { intraOpNumThreads: 1 });
  const weights = join(folder, model.weights);
  const session = weights.endsWith('.onnx')
    ? await create(weights)
    : await withBertGraph(weights, readJson('config.json'), create);

  return async (text) => {
    const all = tokenizer.encode(text.slice(0, sentenceCharsMax)).ids;
    const ids = all.length > model.tokensMax ? [...all.slice(0, model.tokensMax - 1), all.at(-1)!] : all;
    const inputs: Record<string, (id: number) => bigint> = {
      input_ids: BigInt,
      attention_mask: () => 1n,
      token_type_ids: () => 0n,
    };
    const feeds = session.inputNames.map((name) => [
      name,
      new Tensor('int64', BigInt64Array.from(ids, inputs[name]!), [1, ids.length]),
    ]);
    const { dims, data } = (await session.run(Object.fromEntries(feeds))).last_hidden_state;
    const sum = new Float32Array(dims[2]!);
    for (let at = 0; at < data.length; at++) sum[at % sum.length]! += data[at]!;
    const length = Math.hypot(...sum);
    return sum.map((value) => value / length);
  };
}
