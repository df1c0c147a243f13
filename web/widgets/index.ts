/**
 * Browser widgets that draw a real or simulated mesh. They set all data as text, never as HTML.
 *
 * @example render(h(MeshView, { dots, edges, passes, chosen, onChoose }), document.body);
 */
export { CurveView } from './curve-view.ts';
export { EventList } from './event-list.ts';
export { type Dot, type DotGroup, layOutDots, MeshView } from './mesh-view.ts';

export { TimeBar, usePlayer } from './time-bar.ts';
