/** The CSS of the widgets in this folder. */
export const pageStyle = `
:root {
  --ink: light-dark(#171c2b, #e6e9f2); --quiet: light-dark(#586074, #a3abc0); --paper: light-dark(#fff, #181d2c);
  --ground: light-dark(#f5f6fa, #10141f); --line: light-dark(#dde0e9, #30374c); --brand: light-dark(#3049c9, #9db0ff);
  --good: light-dark(#0a6b45, #62d6a4); --warn: light-dark(#8a4d00, #f3bd63); --bad: light-dark(#b3261e, #ff9b93);
  --low: light-dark(#c3cffb, #44528c); --high: light-dark(#22349b, #d0daff); --accent: #d55e00;
}
body { font: 14px/1.5 system-ui, sans-serif; max-width: 76rem; margin: 0 auto; padding: 1rem; color: var(--ink); background: var(--paper); overflow-wrap: anywhere }
h1 { font-size: 1.35rem; line-height: 1.3; margin: 0 }
p { margin: .4rem 0 }
small { color: var(--quiet); font-size: .88em }
button, select { font: inherit; padding: .35rem .75rem; max-width: 100%; color: inherit; background: var(--paper); border: 1px solid var(--line); border-radius: 6px; cursor: pointer; overflow-wrap: normal }
button:hover { border-color: var(--brand) }
input { accent-color: var(--brand) }
:focus-visible { outline: 2px solid var(--brand); outline-offset: 2px }
.failed { color: var(--bad); font-weight: 600 }
.columns { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(24rem, 100%), 1fr)); gap: 1.5rem }
.time-bar { display: flex; flex-wrap: wrap; gap: .4rem; align-items: center; padding: .5rem 0; position: sticky; top: 0; background: var(--paper) }
.time-bar button { min-width: 6.6rem }
.time-bar input { flex: 1 1 10rem }
.time-bar time { min-width: 8rem; text-align: right; font-variant-numeric: tabular-nums }
.mesh { width: 100%; max-height: 70vh }
.space { display: block; margin: 0 auto; max-width: 100%; border: 1px solid var(--line); background: #fff }
.legend label { display: inline-block; margin-right: 1rem }
.swatch { display: inline-block; width: .8rem; height: .8rem; margin: 0 .3rem }
.edges { stroke: var(--line); fill: none }
.pass { fill: var(--accent) }
.pass path { stroke: var(--accent); opacity: .35 }
.dot { cursor: pointer; font-size: 12px; text-anchor: middle }
.dot circle, .dot rect { stroke: var(--quiet) }
.dot.down { opacity: .3; stroke-dasharray: 3 }
.dot.faulty { opacity: 1 }
.dot.faulty circle { stroke: var(--bad); stroke-width: 4 }
.label.failed { fill: var(--bad) }
.dot.chosen circle { stroke: var(--accent); stroke-width: 4 }
.label { fill: var(--ink); font-size: 11px; paint-order: stroke; stroke: var(--ground); stroke-width: 3; stroke-dasharray: none }
.crowd { stroke-linecap: round; cursor: pointer }
.group rect { fill: var(--ground); stroke: var(--line) }
.group:hover rect { stroke: var(--brand) }
.group text { fill: var(--quiet); font-size: 11px }
.group .name { fill: var(--ink); font-size: 13px; font-weight: 600 }
.group.down rect { stroke: var(--bad); stroke-dasharray: 5 4 }
.group.down text { fill: var(--bad) }
.shades { display: inline-block; width: 5rem; height: .8rem; margin: 0 .4rem; background: linear-gradient(to right in oklab, var(--low), var(--high)) }
.curves { display: grid; grid-template-columns: repeat(auto-fit, minmax(16rem, 1fr)); gap: .6rem; max-height: 40vh; overflow-y: auto }
.curve { margin: 0 }
.curve small { float: right }
.curve svg { display: block; width: 100%; height: 4.5rem; background: var(--ground); border-radius: 6px; fill: none }
.curve polyline { stroke: var(--high); stroke-width: 2; vector-effect: non-scaling-stroke }
.curve path { stroke: var(--accent); vector-effect: non-scaling-stroke }
.events { list-style: none; margin: 0; padding: 0; max-height: 50vh; overflow-y: auto }
.events li { display: flex; gap: .7rem; align-items: baseline; border-top: 1px solid var(--line); padding: .15rem 0 }
.events small { flex: none }
.calls { list-style: none; margin: 0; padding: 0; max-height: 60vh; overflow-y: auto }
.calls li { border-top: 1px solid var(--line); padding: .3rem 0 }
.calls .message { white-space: pre-wrap }
`;
