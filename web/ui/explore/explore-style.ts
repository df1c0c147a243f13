/** The CSS of the Explore page, and of the pickers and records that the chat shows too. */
import chartStyle from 'uplot/dist/uPlot.min.css';

export const exploreStyle = `${chartStyle}
.explore { gap: .75rem; padding-bottom: 1.5rem }
.explore .results { gap: inherit; outline: none }
.explore h1 { margin: 0 .8rem 0 0 }
.tabs { display: flex; gap: .15rem }
.tabs a { padding: .35rem .7rem; border-radius: .55rem; color: var(--quiet); white-space: nowrap }
.tabs a:hover, .tabs [aria-current=page] { background: var(--fill); color: var(--ink); text-decoration: none }
.controls { display: grid; grid-template-columns: minmax(0, 1fr); gap: .5rem; padding: .7rem; position: relative }
.controls .chips:empty { display: none }
.controls .chips { justify-content: start; margin: 0 }
.controls .popup { top: calc(100% + .3rem); bottom: auto; z-index: 4 }
.controls .menu, .controls summary { max-width: 100% }
.controls .tool.chosen { color: var(--brand); background: color-mix(in srgb, var(--brand) 10%, var(--paper)) }
.search-box { display: flex; gap: .5rem }
.search-box button { flex: none }
.switches { margin-left: auto; gap: .15rem }
.popup:has(.presets, .choices) { width: min(19rem, 86vw); max-height: none }
.presets { display: grid; grid-template-columns: 1fr 1fr; gap: .2rem; margin-bottom: .5rem }
.choices { max-height: 11rem; overflow-y: auto; margin-bottom: .4rem }
.explore .head { display: flex; gap: .8rem; align-items: baseline }
.explore .head > a { flex: none; font-size: .82rem }
.coverage { flex: 1; min-width: 0 }
.coverage > p { margin: 0 }
.coverage .notice { margin: .5rem 0 }
.coverage details { font-size: .8rem }
.links { gap: .2rem 1rem; font-size: .82rem; margin: .3rem 0 }
.chart { min-height: 200px; overflow: hidden }
.chart .uplot { font-family: inherit }
.chart .u-over { cursor: crosshair }
.chart .u-select { background: color-mix(in srgb, var(--brand) 20%, transparent) }
.chart .u-legend { font-size: .78rem; text-align: right; pointer-events: none }
.chart .u-legend :is(th, td) { border: 0; min-width: 0; font-weight: 400; padding: .2rem; cursor: default }
.chart .u-legend th::after { display: none }
.bars, .records, .values { list-style: none; margin: 0; padding: 0 }
.bars { display: grid; grid-template-columns: repeat(auto-fill, minmax(9rem, 1fr)); gap: .3rem .6rem; margin: .6rem 0 0; font-size: .82rem }
.wide .bars { grid-template-columns: minmax(0, 1fr); margin-bottom: .6rem }
.bars li { display: flex; justify-content: space-between; gap: .6rem; padding: .25rem .5rem; border-radius: .4rem; white-space: nowrap; background: linear-gradient(to right, color-mix(in srgb, var(--brand) 15%, var(--paper)) var(--share), var(--ground) 0) }
.bars a { outline-offset: -2px }
.card.flush { padding: 0; overflow: hidden }
.flush > :is(h2, p) { margin: .7rem .9rem }
.record { display: grid; grid-template-columns: 19.5ch 24ch minmax(0, 1fr); gap: 0 .8rem; padding: .25rem .8rem; border-left: 3px solid transparent; color: inherit; font: 12.5px/1.5 ui-monospace, monospace; outline-offset: -2px }
.records li + li, h2 + .records { border-top: 1px solid var(--line) }
a.record:hover { background: var(--fill); text-decoration: none }
.record.failure { border-color: var(--bad) }
.record .when { color: var(--quiet) }
.record .what { white-space: pre-wrap }
.record .change { font-family: Inter, sans-serif; font-weight: 600 }
.record mark { color: inherit; background: color-mix(in srgb, #f3bd63 35%, transparent) }
.explore dialog:has(.record-view) { width: 68rem }
.numbered { position: relative; max-height: 46dvh; overflow-y: auto; padding: .4rem 0; margin-bottom: .2rem; font: 12.5px/1.9 ui-monospace, monospace; white-space: pre-wrap; outline-offset: -2px }
.numbered > div { display: flex; gap: .9rem; padding: 0 .7rem }
.numbered .number { flex: none; min-width: 4ch; text-align: right; color: var(--quiet) }
.numbered .own { background: color-mix(in srgb, #f3bd63 17%, transparent); box-shadow: inset 3px 0 var(--warn) }
.numbered .added { background: color-mix(in srgb, var(--good) 15%, transparent) }
.numbered .removed { background: color-mix(in srgb, var(--bad) 15%, transparent) }
.record-view .facts a { text-decoration: underline }
.values li { display: grid; grid-template-columns: min(8rem, 20%) minmax(0, 1fr) auto auto; gap: .8rem; padding: .3rem 0; border-top: 1px solid var(--line); font-size: .82rem }
.split.sql { grid-template-columns: minmax(0, 1fr) 17rem }
.example { padding: .2rem 0 }
.editor { min-height: 3.4rem; margin: .2rem 0 .6rem; border: 1px solid var(--line); border-radius: 6px; background: var(--ground); font-size: 13px }
.editor:focus-within { outline: 2px solid var(--brand) }
.editor .cm-editor.cm-focused, .editor .cm-editor .cm-content { outline: 0; min-height: 3.4rem; caret-color: var(--ink) }
.editor .cm-editor .cm-tooltip { background: var(--paper); border-color: var(--line) }
.tok-keyword { color: light-dark(#a3238e, #f0a3e2) }
.tok-string { color: var(--good) }
.tok-number { color: var(--brand) }
.tok-comment { color: var(--quiet) }
.query-rows :is(th, td) { padding: .3rem .6rem }
.query-rows td { font: 12.5px/1.5 ui-monospace, monospace; white-space: pre-wrap; overflow-wrap: break-word }
.query-rows .amount { text-align: right }
@media (max-width: 68rem) {
  .split.sql { grid-template-columns: minmax(0, 1fr) }
  .record { grid-template-columns: 19.5ch minmax(0, 1fr) }
  .record .what { grid-column: 1 / -1 }
}
@media (max-width: 36rem) {
  .explore h1 { flex: 1 }
  .row > .tabs { order: 1; flex-basis: 100% }
  .switches { margin-left: 0 }
  .controls .menu, .composer .menu { position: static }
  .composer { position: relative }
  .composer summary:not(.chosen) .cut { position: absolute; width: 1px; opacity: 0 }
}
`;
