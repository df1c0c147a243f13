/** The CSS of the pages about the mesh: Overview, Runs, Agents, Models and Costs. */
export const consoleStyle = `
.page-head { display: flex; flex-wrap: wrap; gap: .5rem 1rem; align-items: end }
.page-head > .grow { flex: 1 1 16rem; min-width: 0 }
.page-head h1 { font-size: 1.5rem; font-weight: 650; letter-spacing: -.02em }
.page-head > .grow > a { font-size: .85rem } .page-head .quiet { margin-top: .3rem }
input.filter { width: 19rem; max-width: 100% }
.figure { display: flex; flex-direction: column; color: inherit }
a.figure:hover { text-decoration: none; border-color: var(--brand) }
.figure-name { font-size: .8rem; color: var(--quiet) }
.figure .big { font-size: 1.5rem; letter-spacing: -.02em; font-variant-numeric: tabular-nums }
.skill { font: 12px/1.5 ui-monospace, monospace; background: var(--fill); border-radius: .35rem; padding: .1rem .4rem }
.command { display: flex; align-items: start; background: var(--ground); border: 1px solid var(--line); border-radius: .5rem; margin: .4rem 0; text-align: left }
.command pre { flex: 1; min-width: 0; margin: 0; background: none; padding: .5rem 0 .5rem .7rem }
.command.value pre { max-height: 24rem; overflow-y: auto; outline-offset: -2px }
.empty { display: flex; flex-direction: column; align-items: center; text-align: center; padding: 1.6rem 0 1.2rem }
.empty > .icon { width: 2rem; height: 2rem; color: var(--quiet); margin-bottom: .5rem; stroke-width: 1.3 }
.empty > :is(p, .command) { max-width: min(34rem, 100%) }
.pills { display: flex; flex-wrap: wrap; gap: .25rem }
.card > .pills { margin-bottom: .7rem }
.pills > * { color: var(--quiet); background: none; border: 1px solid transparent; border-radius: .5rem; padding: .25rem .65rem; font-size: .87rem }
.pills > :hover { color: var(--ink); text-decoration: none; border-color: var(--line) }
.pills > :is([aria-current=true], [aria-pressed=true]) { color: var(--ink); background: var(--fill); border-color: var(--line); font-weight: 600 }
.error-text { font: 12.5px/1.5 ui-monospace, monospace; color: var(--bad); background: color-mix(in srgb, var(--bad) 7%, var(--paper)); border-radius: .4rem; padding: .35rem .6rem; margin-top: .3rem }
.alert .error-text { grid-column: 2 } .alert b { font-weight: 600 }
.all-clear { display: flex; gap: .5rem; align-items: center; margin: 0 } .all-clear .icon { color: var(--good) }
.next-steps { list-style: none; margin: .8rem 0 0; padding: 0; display: grid; grid-template-columns: repeat(auto-fit, minmax(min(22rem, 100%), 1fr)); gap: 1rem 1.5rem }
.next-steps .row > .icon { color: var(--brand) } .next-steps p { margin: .1rem 0 }
.snippet .code-block pre { white-space: pre-wrap }
.field { margin: .6rem 0 } .field > span { display: block; font-weight: 500; margin-bottom: .15rem } .field > span small { font-weight: 400 }
.field textarea { field-sizing: content; max-height: 20rem; min-height: calc(attr(rows type(<number>), 1) * 1.5em + .95rem) }
.field select { width: 100% }
.call-result { display: flex; flex-direction: column; gap: .5rem; border-top: 1px solid var(--line); margin-top: 1rem; padding-top: 1rem }
.call-result ~ h3, form + h3, div:has(> form) + h3 { margin-top: 1.2rem }
.tree { list-style: none; margin: 0; padding: 0 } .tree li { padding: .2rem 0 }
.tree .tree { margin: .2rem 0 0 .3rem; padding-left: .9rem; border-left: 2px solid var(--line) }
.work a, small a { text-decoration: underline }
.reply { border-left: 2px solid var(--line); padding-left: .8rem } .reply .answer { font-weight: 600 }
.meter { display: flex; height: .45rem; min-width: 5rem; margin: .4rem 0; border-radius: 1rem; background: var(--fill); overflow: hidden }
.meter > * { background: var(--tone); transition: width .4s } .card > .meter { height: .7rem; margin: .2rem 0 .6rem }
.key::before { content: ''; display: inline-block; width: .6rem; height: .6rem; border-radius: 2px; margin-right: .35rem; background: var(--tone) }
.keys { display: flex; flex-wrap: wrap; gap: .2rem 1.1rem; font-size: .87rem; font-variant-numeric: tabular-nums }
.numbers :is(td, th):not(:first-child) { text-align: right; font-variant-numeric: tabular-nums; min-width: 0; overflow-wrap: normal }
.numbers :is(td, th):last-child { padding-right: 0 }
.inputs .rows td:first-child { min-width: 3rem } .inputs td:is(:nth-child(2), :nth-child(n + 5)) { min-width: 0; white-space: nowrap }
.inputs td:nth-child(3) { font: 12.5px/1.7 ui-monospace, monospace } :is(.numbers, .inputs) th, .inputs td:first-child { white-space: nowrap } .numbers .rows td:first-child { min-width: 4rem }
.day-chart { display: block; font-size: 11px } .day-chart text { fill: var(--quiet) } .day-chart line { stroke: var(--line) }
.tiles.inner { margin: .8rem 0 .2rem }
.tiles.inner .figure { background: var(--ground); border: 0; padding: .7rem .8rem }
.chart-grid { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(24rem, 100%), 1fr)); gap: 0 1.5rem }
.chart-grid > * { min-width: 0 }
.squares { display: flex; flex-wrap: wrap; gap: 3px }
.squares > * { width: 1rem; height: 1rem; border-radius: 3px; border: 1px solid var(--line); background: linear-gradient(to top, var(--brand) var(--use), var(--fill) 0) }
.squares > .down { border-color: var(--bad); background: linear-gradient(45deg, transparent 42%, var(--bad) 0 58%, transparent 0), linear-gradient(-45deg, transparent 42%, var(--bad) 0 58%, transparent 0) }
fieldset { min-width: 0; margin: .6rem 0; padding: .1rem 0 .1rem .8rem; border: 0; border-left: 2px solid var(--line) }
legend { float: left; width: 100%; padding: 0; font-weight: 500 }
legend small { font-weight: 400 }
legend + * { clear: both }
.call-result:focus-visible { outline: 0 }
.alert > .slight { grid-column: 2; margin-left: -.35rem }
.row.names { gap: .4rem 1.2rem }
.spread { justify-content: space-between; margin-bottom: .8rem }
.pager { margin-top: .6rem; align-items: end } .pager > .row { gap: 1rem } .pager form { display: flex; gap: .4rem; align-items: end } .pager label { margin: 0; width: 8rem }
@media (min-width: 68.01rem) { .split.even { grid-template-columns: 1fr 1fr } .split.even > * { min-width: 0 } .split.wide { grid-template-columns: minmax(0, 1fr) 19rem } }
.side .apart { border-top: 1px solid var(--line); padding-top: .35rem }
.side nav .icon { color: var(--quiet) } .side nav [aria-current=page] { font-weight: 600 } .side nav [aria-current=page] .icon { color: var(--brand) }
.top-inbox { position: absolute; z-index: 3; top: .6rem; left: 2.9rem; display: flex } .top-inbox a:hover { text-decoration: none } .shell.open .top-inbox, .shell:has(.source-panel) .top-inbox { display: none }
.shell.closed:has(.top-inbox) .chat-head { padding-left: 6.8rem }
@media (prefers-reduced-motion) { .meter > * { transition: none } }
@media (max-width: 36rem) {
  input.filter, .page-head > .row { width: 100% }
  .rows td > .row { display: inline-flex }
  .numbers .rows :is(td, th):not(:first-child) { text-align: left }
}
`;
