/**
 * Assigns each concept a direction vector. Directions come from a few orthonormal bases, so concepts of one basis are
 * orthogonal and others overlap by about 1/√dimensions (with random signs, as in Achlioptas 2003, all would overlap). A
 * concept inherits part of its parents' directions, so that related concepts are similar.
 */
import type { LexiconConcept } from '../lexicon/parse.ts';
import { drawSigns } from './hash.ts';

export interface CodeSettings {
  /** Length of a code. */
  readonly dimensions: number;
  /** The share of a concept's squared length that it inherits from its parents, in [0, 1). */
  readonly inheritedShare: number;
}

/** The weight of a concept's second parent, relative to its domain. */
const otherParentShare = 0.7;

/** Returns one unit vector per concept, as rows of a matrix. Parents are looked up by name, and cycles are cut. */
export function drawConceptCodes(concepts: readonly LexiconConcept[], settings: CodeSettings): Float32Array {
  const { dimensions, inheritedShare } = settings;
  const byName = new Map(concepts.map(({ name }, index) => [name, index]));
  const own = assignOwn(concepts, dimensions);
  const codes = new Float32Array(concepts.length * dimensions);
  const isFilled = new Uint8Array(concepts.length);
  const rowOf = (index: number): Float32Array => codes.subarray(index * dimensions, (index + 1) * dimensions);

  const fill = (index: number): void => {
    if (isFilled[index] === 1) return;
    isFilled[index] = 1;
    const row = rowOf(index);
    const above = new Float64Array(dimensions);
    for (const [rank, name] of concepts[index]!.parents.entries()) {
      const parent = byName.get(name);
      if (parent === undefined || parent === index) continue;
      fill(parent);
      addScaled(above, rowOf(parent), rank === 0 ? 1 : otherParentShare);
    }
    const hasParents = scaleToUnit(above);
    addScaled(row, own[index]!, hasParents ? Math.sqrt(1 - inheritedShare) : 1);
    addScaled(row, above, Math.sqrt(inheritedShare));
    scaleToUnit(row);
  };
  for (let index = 0; index < concepts.length; index++) fill(index);
  return codes;
}

/**
 * Assigns the base directions. Concepts with the most terms occur most often, so they share the first bases and are
 * mutually orthogonal.
 */
function assignOwn(concepts: readonly LexiconConcept[], dimensions: number): Float64Array[] {
  const byTerms = concepts
    .map(({ terms }, index) => ({ index, count: terms.length }))
    .sort((a, b) => b.count - a.count || a.index - b.index);
  const own: Float64Array[] = [];
  for (const [rank, vector] of drawBases(concepts.length, dimensions).entries()) {
    own[byTerms[rank]!.index] = vector;
  }
  return own;
}

/** Unit vectors, each orthogonal to all others of its group of `dimensions` (Gram and Schmidt). */
function drawBases(count: number, dimensions: number): Float64Array[] {
  const vectors: Float64Array[] = [];
  for (let index = 0; index < count; index++) {
    const vector = drawSigns(index * 7919 + 1, dimensions);
    const groupStart = index - (index % dimensions);
    // Twice: the second pass takes away what rounding left.
    for (let pass = 0; pass < 2; pass++) {
      for (let earlier = groupStart; earlier < index; earlier++) removeComponent(vector, vectors[earlier]!);
    }
    scaleToUnit(vector);
    vectors.push(vector);
  }
  return vectors;
}

type Numbers = Float64Array | Float32Array;

function removeComponent(vector: Numbers, axis: Numbers): void {
  let dot = 0;
  for (let d = 0; d < axis.length; d++) dot += vector[d]! * axis[d]!;
  for (let d = 0; d < axis.length; d++) vector[d]! -= dot * axis[d]!;
}

function addScaled(sum: Numbers, vector: Numbers, factor: number): void {
  for (let d = 0; d < sum.length; d++) sum[d]! += factor * vector[d]!;
}

/** Scales a vector to unit length. Returns false for a zero vector, which is left unchanged. */
function scaleToUnit(vector: Numbers): boolean {
  let squares = 0;
  for (let d = 0; d < vector.length; d++) squares += vector[d]! * vector[d]!;
  if (squares === 0) return false;
  const scale = 1 / Math.sqrt(squares);
  for (let d = 0; d < vector.length; d++) vector[d]! *= scale;
  return true;
}
