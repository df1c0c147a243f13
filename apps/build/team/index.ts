/**
 * Builds: an LLM lead turns one sentence into the tasks of a board, and LLM workers do them in a sandbox. Start reading at
 * `serve-build.ts`. See docs/build.md.
 */
export { Build, type BuildTerms, checkMayBuild, listBuilds, startBuild } from './build.ts';
export { type Builder, createBuilder, type WorkspaceSettings } from './builder.ts';
export { describeProtected, isProtected, listProtectedPaths, makefiles } from './guard-tests.ts';
export { workWithLlm } from './llm-worker.ts';
export { checkPlan, type Plan } from './plan.ts';
export { type BuildReport, runChecksAt } from './review-build.ts';
export { joinBuilds, serveBuild } from './serve-build.ts';
export { listUnguarded } from './test-counts.ts';
export { writePlan } from './write-plan.ts';
