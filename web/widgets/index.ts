/**
 * Parts of a page that shows a mesh, real or simulated. They run in a browser and draw what they are given; all of it
 * is set as text, never as HTML.
 *
 * @example
 * render(h(MeshView, { dots, edges, passes, chosen, onChoose }), document.body);
 */
export { CurveView } from './curve-view.ts';
export { EventList } from './event-list.ts';
export { type Dot, type DotGroup, layOutDots, MeshView } from './mesh-view.ts';
export { pageStyle } from './page-style.ts';
export { TimeBar, usePlayer } from './time-bar.ts';
