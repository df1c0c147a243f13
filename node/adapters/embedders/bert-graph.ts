/**
 * Runs a BERT model that is published as safetensors: writes the ONNX graph of its encoder, whose tensors point into
 * the weights file. Nothing is converted or copied. The input is one text without padding, so no mask is needed.
 * @see https://github.com/onnx/onnx/blob/main/onnx/onnx.proto for the field numbers
 */
import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';

interface BertConfig {
  readonly hidden_size: number;
  readonly num_attention_heads: number;
  readonly num_hidden_layers: number;
  readonly layer_norm_eps: number;
}

type TensorIndex = Record<string, { shape: number[]; data_offsets: [number, number] }>;

const float = 1;
const int64 = 7;

/** Calls `load` with a temporary file that holds the graph. */
export async function withBertGraph<Loaded>(
  weights: string,
  config: BertConfig,
  load: (file: string) => Promise<Loaded>,
): Promise<Loaded> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-graph-'));
  try {
    writeFileSync(join(folder, 'bert.onnx'), buildModel(weights, relative(folder, weights), config));
    return await load(join(folder, 'bert.onnx'));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function buildModel(weights: string, location: string, config: BertConfig): Buffer {
  const { tensors, dataStart } = readIndex(weights);
  const graph: Buffer[] = [];

  function weight(name: string): string {
    const { shape, data_offsets: range } = tensors[name]!;
    const place = { location, offset: dataStart + range[0], length: range[1] - range[0] };
    const external = Object.entries(place).map(([key, value]) =>
      field(13, field(1, key), field(2, `${value}`)),
    );
    graph.push(
      field(5, ...shape.map((size) => int(1, size)), int(2, float), field(8, name), ...external, int(14, 1)),
    );
    return name;
  }
  function constant(values: Float32Array | BigInt64Array): string {
    const name = `t${graph.length}`;
    const type = values instanceof Float32Array ? float : int64;
    graph.push(
      field(5, int(1, values.length), int(2, type), field(8, name), field(9, Buffer.from(values.buffer))),
    );
    return name;
  }
  function node(
    type: string,
    inputs: readonly string[],
    attribute?: Buffer,
    output = `t${graph.length}`,
  ): string {
    const named = [...inputs.map((input) => field(1, input)), field(2, output), field(4, type)];
    graph.push(field(1, ...named, ...(attribute === undefined ? [] : [attribute])));
    return output;
  }
  const ints = (...values: number[]) => constant(BigInt64Array.from(values, BigInt));
  const times = (x: string, factor: number) => node('Mul', [x, constant(Float32Array.of(factor))]);
  const transpose = (x: string, ...order: number[]) =>
    node('Transpose', [x], field(5, field(1, 'perm'), ...order.map((axis) => int(8, axis)), int(20, 7)));
  const dense = (x: string, name: string) =>
    node('Add', [node('MatMul', [x, transpose(weight(`${name}.weight`), 1, 0)]), weight(`${name}.bias`)]);
  const epsilon = Buffer.from([
    (2 << 3) | 5,
    ...new Uint8Array(Float32Array.of(config.layer_norm_eps).buffer),
  ]);
  const addAndNorm = (x: string, y: string, name: string) =>
    node(
      'LayerNormalization',
      [node('Add', [x, y]), weight(`${name}.LayerNorm.weight`), weight(`${name}.LayerNorm.bias`)],
      field(5, field(1, 'epsilon'), epsilon, int(20, 1)),
    );
  const gelu = (x: string) =>
    times(
      node('Mul', [x, node('Add', [node('Erf', [times(x, Math.SQRT1_2)]), constant(Float32Array.of(1))])]),
      0.5,
    );

  const length = node('Gather', [node('Shape', ['input_ids']), ints(1)]);
  const words = node('Gather', [weight('embeddings.word_embeddings.weight'), 'input_ids']);
  const types = node('Gather', [weight('embeddings.token_type_embeddings.weight'), ints(0)]);
  const positions = node('Slice', [weight('embeddings.position_embeddings.weight'), ints(0), length]);
  let hidden = addAndNorm(node('Add', [words, types]), positions, 'embeddings');
  const headSize = config.hidden_size / config.num_attention_heads;
  for (let index = 0; index < config.num_hidden_layers; index++) {
    const layer = `encoder.layer.${index}`;
    const heads = (name: string, ...order: number[]) =>
      transpose(
        node('Reshape', [dense(hidden, `${layer}.attention.self.${name}`), ints(0, 0, -1, headSize)]),
        ...order,
      );
    const scores = node('MatMul', [heads('query', 0, 2, 1, 3), heads('key', 0, 2, 3, 1)]);
    const mixed = node('MatMul', [
      node('Softmax', [times(scores, headSize ** -0.5)]),
      heads('value', 0, 2, 1, 3),
    ]);
    const joined = node('Reshape', [transpose(mixed, 0, 2, 1, 3), ints(0, 0, -1)]);
    hidden = addAndNorm(
      dense(joined, `${layer}.attention.output.dense`),
      hidden,
      `${layer}.attention.output`,
    );
    const widened = gelu(dense(hidden, `${layer}.intermediate.dense`));
    hidden = addAndNorm(dense(widened, `${layer}.output.dense`), hidden, `${layer}.output`);
  }
  const output = node('Identity', [hidden], undefined, 'last_hidden_state');
  const port = (id: number, name: string, type: number) =>
    field(id, field(1, name), field(2, field(1, int(1, type))));
  const ports = [port(11, 'input_ids', int64), port(12, output, float)];
  const irVersion = int(1, 8);
  const opset = field(8, int(2, 17));
  return Buffer.concat([irVersion, opset, field(7, field(2, 'bert'), ...graph, ...ports)]);
}

/** A safetensors file starts with the length of its JSON index. */
function readIndex(path: string): { readonly tensors: TensorIndex; readonly dataStart: number } {
  const file = openSync(path, 'r');
  try {
    const head = Buffer.alloc(8);
    readSync(file, head, 0, 8, 0);
    const index = Buffer.alloc(head.readUInt32LE());
    readSync(file, index, 0, index.length, 8);
    return { tensors: JSON.parse(index.toString()), dataStart: 8 + index.length };
  } finally {
    closeSync(file);
  }
}

/** A length-delimited protobuf field. */
function field(id: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Buffer.from([...varint((id << 3) | 2), ...varint(body.length)]), body]);
}

function int(id: number, value: number): Buffer {
  return Buffer.from([...varint(id << 3), ...varint(value)]);
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value & 127) | 128, ...varint(value >>> 7)];
}
