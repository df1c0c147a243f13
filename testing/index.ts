/**
 * A mesh for tests, in the test's own process: real node code on the simulator's network, in virtual time.
 *
 * @example
 * await testMesh({ nodes: 3, seed: 1 }, async (mesh) => {
 *   await mesh.start(counter);
 *   assert.deepEqual(await mesh.user.call(count, { text: 'one two' }), { words: 2 });
 * });
 *
 * @module ampmesh/testing
 */

export type {
  ModelBill,
  ModelFailure,
  ModelLogEntry,
  SimulatedModel,
  SimulatedModelInit,
  SimulatedRequest,
} from '../sim/model-servers/model-server-types.ts';
export { type RecordedTrace, readTrace } from './recorded-trace.ts';
export type { TestDeployInit, TestDeployment } from './test-deployment.ts';
export type { TestFaults } from './test-faults.ts';
export { type TestMesh, type TestMeshInit, testMesh } from './test-mesh.ts';
