/** The look of the parts in this folder, for a `style` element. */
export const pageStyle = `
:root { --low: #fde9a8; --high: #00538a; --accent: #d55e00; --line: #d0d4d9 }
body { font: 15px/1.45 system-ui, sans-serif; max-width: 76rem; margin: 0 auto; padding: 1rem; color: #1a1a1a; background: #fff; overflow-wrap: anywhere }
h1 { font-size: 1.25rem; margin: 0 }
p { margin: .4rem 0 }
small { color: #555 }
button, select { font: inherit; padding: .3rem .7rem; max-width: 100% }
.failed { color: #b3261e; font-weight: 600 }
.columns { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(24rem, 100%), 1fr)); gap: 1.5rem }
.time-bar { display: flex; flex-wrap: wrap; gap: .4rem; align-items: center; padding: .5rem 0; position: sticky; top: 0; background: #fff }
.time-bar button { min-width: 6.6rem }
.time-bar input { flex: 1 1 10rem }
.time-bar time { min-width: 8rem; text-align: right; font-variant-numeric: tabular-nums }
.mesh { width: 100%; max-height: 70vh }
.edges { stroke: var(--line); fill: none }
.pass { fill: var(--accent) }
.pass path { stroke: var(--accent); opacity: .35 }
.dot { cursor: pointer; font-size: 12px; text-anchor: middle }
.dot circle { stroke: #555 }
.dot.down { opacity: .3; stroke-dasharray: 3 }
.dot.chosen circle { stroke: var(--accent); stroke-width: 4 }
.shades { display: inline-block; width: 5rem; height: .8rem; margin: 0 .4rem; background: linear-gradient(to right in oklab, var(--low), var(--high)) }
.curves { display: grid; grid-template-columns: repeat(auto-fit, minmax(16rem, 1fr)); gap: .6rem; max-height: 40vh; overflow-y: auto }
.curve { margin: 0 }
.curve small { float: right }
.curve svg { display: block; width: 100%; height: 4.5rem; background: #f5f6f8; fill: none }
.curve polyline { stroke: var(--high); stroke-width: 2; vector-effect: non-scaling-stroke }
.curve path { stroke: var(--accent); vector-effect: non-scaling-stroke }
.events { list-style: none; margin: 0; padding: 0; max-height: 50vh; overflow-y: auto }
.events li { display: flex; gap: .7rem; align-items: baseline; border-top: 1px solid var(--line); padding: .15rem 0 }
.events small { flex: none }
`;
