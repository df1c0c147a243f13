/**
 * Checks JSON values against JSON Schemas. A node does that for schemas and values that others have written. So this
 * validator counts its steps and stops at the first problem, which common libraries do not.
 *
 * @example
 * const problem = new SchemaValidator({ type: 'array', items: { type: 'string' } }).check(['a', 1]);
 * // { message: 'expected string', path: [1] }
 */
export { refuseSchema, supportedKeywords } from './keywords.ts';
export { compileTrustedPattern, type Pattern } from './pattern.ts';
export { SchemaValidator, schemaLimits } from './validator.ts';
