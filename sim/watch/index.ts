/**
 * Records a run as animation frames for `ampmesh sim watch`.
 *
 * @example
 * filmModel(peersModel, (part) => parts.push(part)).run(settings, seed);
 */
export type { FilmPart } from './film.ts';
export { filmModel } from './film-model.ts';
