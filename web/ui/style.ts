/** The web UI's CSS, which extends that of the shared widgets. */
export const nodePageStyle = `
:root {
  scroll-padding-bottom: 5rem; color-scheme: light dark;
  --ink: light-dark(#1b1d22, #ececf0); --quiet: light-dark(#5c616c, #a6a9b3); --paper: light-dark(#fff, #1b1c1f); --ground: light-dark(#f8f8fa, #141517);
  --side: light-dark(#f8f8fa, #121315); --fill: light-dark(#eeeff2, #2b2c31); --line: light-dark(#e3e4e9, #33353b);
}
::placeholder { color: var(--quiet) }
* { box-sizing: border-box }
body { font-family: Inter, system-ui, sans-serif; max-width: none; padding: 0; background: var(--ground) }
a { color: var(--brand); text-decoration: none }
a:hover, p a, .prose a { text-decoration: underline }
.mesh a:hover { text-decoration: none }
h2 { font-size: .95rem; margin: 0 0 .6rem }
h3 { font-size: .9rem; margin: .9rem 0 .3rem }
pre, code, .code { font: 12.5px/1.5 ui-monospace, monospace }
pre { background: var(--ground); padding: .6rem .8rem; border-radius: 6px; white-space: pre-wrap; margin: .4rem 0 }
form > details { margin-bottom: .5rem }
summary { cursor: pointer; color: var(--brand); padding: .2rem 0 }
input:not([type=range], [type=checkbox], [type=radio]), textarea { font: inherit; color: inherit; background: var(--paper); border: 1px solid color-mix(in srgb, var(--quiet) 55%, transparent); border-radius: 6px; padding: .4rem .6rem; width: 100% }
textarea { display: block; resize: vertical }
textarea.code { font-family: ui-monospace, monospace }
label { display: block; margin: .4rem 0 }
label > small { display: block; margin-bottom: .15rem }
dl { display: grid; grid-template-columns: fit-content(35%) minmax(0, 1fr); gap: .25rem .6rem; margin: .6rem 0; font-size: .8rem }
dl dl { margin: 0 }
dl dl dl { display: block }
dt { color: var(--quiet) }
dd { margin: 0; background: var(--ground); border-left: 2px solid var(--line); padding: 0 .4rem }
button.primary { background: var(--brand); border-color: var(--brand); color: var(--paper); font-weight: 600 }
button.slight { border-color: transparent; background: none; color: var(--brand); padding: .15rem .35rem; text-align: left }
button:disabled { opacity: .55; cursor: default }
.icon { width: 1.1rem; height: 1.1rem; flex: none; fill: none; stroke: currentColor; stroke-width: 1.7; stroke-linecap: round; stroke-linejoin: round }
.tool { display: inline-flex; align-items: center; justify-content: center; gap: .4rem; flex: none; min-width: 2rem; min-height: 2rem; padding: .3rem .45rem; border: 0; border-radius: .55rem; background: none; color: var(--quiet); font-size: .82rem }
.tool:hover:not(:disabled) { background: var(--fill); color: var(--ink) }
.actions [aria-pressed=true] .icon { fill: color-mix(in srgb, var(--brand) 30%, transparent); color: var(--brand) }
.cut { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; min-width: 0 }
.bar > .grow, .chat-head > .grow, .side .grow { flex: 1 }
.shell { display: grid; grid-template-columns: 15.5rem minmax(0, 1fr); min-height: 100dvh }
.side { background: var(--side); border-right: 1px solid var(--line); padding: .5rem; display: flex; flex-direction: column; gap: .35rem; position: sticky; top: 0; height: 100dvh; overflow-y: auto }
.side small { display: block; font-size: .75rem; line-height: 1.2 }
.brand, .me { display: flex; align-items: center; gap: .55rem; padding: .3rem 0 .3rem .55rem }
.brand > .icon { width: 1.5rem; height: 1.5rem; color: var(--brand) }
.brand > .grow { min-width: 0; overflow-wrap: anywhere } .brand b { font-size: .95rem; font-weight: 600; letter-spacing: -.01em }
.me { gap: 0; padding-left: .3rem; border-top: 1px solid var(--line); padding-top: .55rem }
.avatar { display: grid; place-items: center; flex: none; width: 1.9rem; height: 1.9rem; margin-right: .55rem; border-radius: 50%; background: var(--brand); color: var(--paper); font-weight: 600; text-transform: uppercase }
.side a { color: inherit; text-decoration: none; padding: .38rem .6rem; border-radius: .6rem; outline-offset: -2px }
.side nav a { display: flex; align-items: center; gap: .65rem }
.side nav a:hover, .side nav [aria-current=page], .history li:hover, .history .current { background: var(--fill) }
.day { color: var(--quiet); font-size: .78rem; padding: .35rem .6rem }
.more { display: flex; font-size: .85rem; color: var(--quiet) }
.history { flex: 1; min-height: 7rem; display: flex; flex-direction: column; gap: .2rem }
.history > input { background: none !important; border-color: var(--line) !important; border-radius: .6rem !important }
.groups { overflow-y: auto; scrollbar-width: thin }
.day { padding-top: .8rem }
.history ul { list-style: none; margin: 0; padding: 0 }
.history li { display: flex; align-items: center; border-radius: .6rem }
.history li a { flex: 1 }
.history li .tool { min-width: 1.75rem; padding: 0 } .history li .icon { width: .95rem }
.history li:not(.current, :hover, :focus-within) .tool { display: none }
.show-side { position: absolute; z-index: 3; top: .6rem; left: .6rem }
.shell.closed { display: block } .shell.closed .side, .shell.open .show-side, .shade { display: none }
.shell.closed .chat-head { padding-left: 3.2rem } .shell.closed main:not(.in-chat) { padding-top: 3.2rem }
.skip { position: fixed; z-index: 8; top: -4rem } .skip:focus { top: .3rem }
.figures { overflow-wrap: normal }
.fields > label:first-child { width: min(24rem, 100%) } .fields select { width: 100% }
.count { background: #f3bd63; color: #151a2d; border-radius: 1rem; padding: 0 .45rem; font-size: .75rem; font-weight: 700 }
main { padding: 1.5rem 2rem .5rem; max-width: 92rem; width: 100%; margin: 0 auto }
main:focus-visible { outline: 0 }
main, .stack { display: flex; flex-direction: column; gap: 1rem; min-width: 0 }
main.entrance { max-width: 32rem; padding-top: 12vh }
.split { display: grid; grid-template-columns: minmax(0, 5fr) minmax(0, 3fr); gap: 1rem; align-items: start }
.tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(13rem, 100%), 1fr)); gap: 1rem }
.tiles.figures { grid-template-columns: repeat(4, 1fr) }
.tiles h2 { font-size: .8rem; font-weight: 400; color: var(--quiet); margin: 0 }
.big { font-size: 1.35rem; font-weight: 600; line-height: 1.4 }
.card { background: var(--paper); border: 1px solid var(--line); border-radius: 10px; padding: 1rem 1.1rem; min-width: 0 }
.good { --tone: var(--good) } .warning { --tone: var(--warn) } .fault { --tone: var(--bad) } .busy { --tone: var(--brand) } .plain { --tone: var(--quiet) }
.card.warning, .card.fault { border-color: color-mix(in srgb, var(--tone) 45%, var(--paper)); box-shadow: inset 3px 0 var(--tone) }
.badge { color: var(--tone); background: color-mix(in srgb, var(--tone) 11%, var(--paper)); border-radius: 1rem; padding: .1rem .55rem; font-size: .75rem; font-weight: 600; white-space: nowrap }
.row { display: flex; flex-wrap: wrap; gap: .3rem .5rem; align-items: center }
.row > .grow { flex: 1 1 12rem }
.row.fields { align-items: end }
.row.fields :is(select, input, button) { height: 2.3rem }
.row.fields > button { margin: .4rem 0 }
.list { list-style: none; margin: 0; padding: 0 }
.list > li { padding: .55rem 0; border-top: 1px solid var(--line) }
.list > li:first-child { border: 0; padding-top: 0 }
.list > li:last-child { padding-bottom: 0 }
.alert { display: grid; grid-template-columns: 5.2rem 1fr; justify-items: start; align-items: baseline }
.alert small { grid-column: 2 }
.quiet { color: var(--quiet) }
.said { white-space: pre-wrap; unicode-bidi: plaintext; overflow: hidden }
.unseen { position: absolute; width: 1px !important; height: 1px; opacity: 0; overflow: hidden }
table { border-collapse: collapse; width: 100% }
th { text-align: left; font-size: .78rem; color: var(--quiet); font-weight: 400 }
th, td { padding: .5rem 1rem .5rem 0; vertical-align: top }
td { border-top: 1px solid var(--line); min-width: 6.5rem }
.rows td:first-child { min-width: 9.5rem }
td small { display: block }
.values td { min-width: 0; overflow-wrap: normal }
.values td:first-child { width: 50%; overflow-wrap: anywhere }
.mesh { max-height: none; display: block }
.edges { stroke: var(--brand); opacity: .25; pointer-events: none }
.dot.down { opacity: .7 }
.dot.down circle { fill: var(--ground) }
.events { max-height: 18rem; font-size: .8rem; contain: content }
.events bdi { white-space: nowrap; overflow: hidden; text-overflow: ellipsis }
.curve path { display: none }
.drop { border: 1px dashed var(--quiet); border-radius: 6px; padding: .4rem .8rem; color: var(--quiet); cursor: pointer; position: relative }
.over .drop, .drop:focus-within { outline: 2px solid var(--brand); color: var(--brand) }
.card.replay { position: sticky; bottom: .5rem; margin-top: auto; padding: 0 .7rem; font-size: .8rem; box-shadow: 0 2px 14px #10141f26 }
.time-bar { position: static; font-size: .8rem }
.time-bar button { min-width: 0 }
.split.job { grid-template-columns: minmax(0, 2fr) minmax(0, 1fr) }
.urgent:empty { display: none }
.stages, .branch, .nodes { --edge: color-mix(in srgb, var(--brand) 45%, var(--paper)); list-style: none; margin: 0; padding: 0 }
.stages > li { position: relative; margin-left: .35rem; padding: 0 0 1.1rem 1.1rem; border-left: 2px solid var(--edge) }
.stages > li:last-child { border-color: transparent; padding-bottom: 0 }
.stages > li::before { content: ''; position: absolute; left: -7px; top: 0; width: 12px; height: 12px; border-radius: 50%; background: var(--brand) }
.stages > li > h3 { margin: 0 0 .5rem; line-height: 12px }
.stages > li > :is(.node, .row) { margin-bottom: .5rem } .stages > li > .node:has(+ .branch) { margin: 0 }
.node { padding: .5rem .7rem; border: 1px solid color-mix(in srgb, var(--tone) 40%, var(--paper)); border-radius: .6rem; background: color-mix(in srgb, var(--tone) 4%, var(--paper)); min-width: 0 }
.node.pending { border: 1px dashed var(--tone); background: none }
.node > p.said { margin: 0 }
.node .dispute { margin-top: .3rem; font-size: .8rem }
.nodes { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(18rem, 100%), 1fr)); gap: .5rem; align-items: start }
.branch { --indent: 1rem; margin-left: var(--indent) }
.branch > li { position: relative; padding: .5rem 0 0 var(--indent); border-left: 2px solid var(--edge) }
.branch > li:last-child { border-color: transparent }
.branch > li::before { content: ''; position: absolute; left: -2px; top: 0; box-sizing: border-box; width: calc(var(--indent) + 2px); height: 1.3rem; border: solid var(--edge); border-width: 0 0 2px 2px; border-bottom-left-radius: .5rem }
.branch.flat { --indent: 0px } .branch.flat > li { border: 0 } .branch.flat > li::before { left: 1rem; height: .6rem }
.edge { padding: .15rem 0 .2rem .3rem; font-size: .78rem; color: var(--brand) }
.prose { overflow: hidden }
.prose p { white-space: pre-line; max-width: 52rem }
.prose img, .preview { max-width: 100%; background: #fff }
.prose h3 { font-size: 1.15em } .prose h4 { margin: .9rem 0 .3rem } .prose strong { font-weight: 600 }
.prose :is(ul, ol) { margin: .3rem 0 .75rem; padding-left: 1.5rem } .prose li { margin: .2rem 0 }
.prose :not(pre) > code { font-size: .86em; background: var(--fill); border-radius: .3rem; padding: .1rem .3rem }
.prose .scroll, .code-block { border: 1px solid var(--line); border-radius: .75rem; margin: .5rem 0 .9rem }
.prose table { font-size: .92em; line-height: 1.5; overflow-wrap: normal }
.prose :is(th, td) { padding: .5rem .8rem; min-width: 0 }
.prose th { background: var(--ground); color: inherit; font-size: inherit; font-weight: 600 }
.code-block { background: var(--ground); overflow: hidden }
.code-block .bar { padding: .1rem .3rem 0 .9rem }
.build .code-block pre { white-space: pre-wrap; overflow-wrap: anywhere }
.code-block pre { margin: 0; padding: 0 .9rem .8rem; white-space: pre; overflow-x: auto; outline-offset: -2px }
.token-keyword { color: light-dark(#a3238e, #f0a3e2) } .token-string { color: var(--good) } .token-comment { color: var(--quiet) } .token-class, .token-entity { color: var(--brand) }
mark.unsupported { color: inherit; background: color-mix(in srgb, var(--warn) 13%, transparent); text-decoration: underline wavy var(--warn) 1px; text-underline-offset: .25em }
.prose blockquote { margin: .4rem 0 0 .2rem; padding-left: .8rem; border-left: 2px solid var(--line) }
.shared { width: 100%; max-width: 52rem; margin: 0 auto }
.thing { display: flex; flex-wrap: wrap; align-items: center; gap: .3rem .8rem } .thing > .grow { flex: 1 1 12rem } .thing > .icon { width: 1.3rem; height: 1.3rem; color: var(--brand) }
.thing b { font-weight: 600 } .shared progress { width: 100%; accent-color: var(--brand) } .files { margin: .4rem 0 0 1.75rem }
.files dialog { padding: 0 } .files dialog > .row { display: none } .files .source-panel { width: 100%; height: 80dvh; border: 0 }
.scroll { overflow-x: auto }
iframe { width: 100%; height: 28rem; border: 1px solid var(--line); border-radius: 6px; background: #fff; color-scheme: light }
dialog { width: 44rem; color: inherit; white-space: normal }
dialog.card { border-radius: 1rem; padding: 1.1rem 1.3rem; box-shadow: 0 12px 48px #0003 }
dialog > .row > h2 { margin: 0; font-size: 1.05rem }
.history dialog { width: 27rem } .history dialog form > .row { margin-top: .9rem }
dialog::backdrop { background: #10141f99 }
.sides { display: grid; grid-template-columns: repeat(auto-fit, minmax(9rem, 1fr)); gap: .6rem; margin-top: .4rem }
.sides > *, .heat > * { background: var(--ground); border-radius: 6px; padding: .6rem .7rem }
.heat { display: grid; grid-template-columns: repeat(auto-fill, minmax(10rem, 1fr)); gap: 4px; font-size: .8rem }
@media (max-width: 68rem) {
  .split { grid-template-columns: minmax(0, 1fr) }
  .split.job { grid-template-columns: minmax(0, 1fr) }
  .job > .stack { display: contents }
  .job .urgent { order: -1 }
  .time-bar button:nth-child(2), .time-bar select { display: none }
}
@media (max-width: 54rem) {
  .shell { display: block }
  .side { position: fixed; z-index: 5; width: min(19rem, 85vw) }
  .shell.open .shade { display: block; position: fixed; z-index: 4; inset: 0; background: #0008 }
  main { padding: 1rem .8rem 2rem }
}
@media (max-width: 36rem) {
  .tiles.figures { grid-template-columns: 1fr 1fr; gap: .6rem }
  .card { padding: .8rem }
  .branch { --indent: .45rem } .stages > li { padding-left: .7rem }
  .card.replay:not(.past) { position: static }
  .time-bar :is(button:not(:first-child), select, time) { display: none }
  .rows thead { display: none }
  .rows tr { display: block; border-top: 1px solid var(--line); padding: .5rem 0 }
  .rows td { display: block; border: 0; padding: .1rem 0 }
  .values td:first-child { width: auto }
  .rows td:not(:first-child, :empty)::before { content: attr(data-name) ": "; color: var(--quiet) }
  .alert { display: flex; flex-direction: column; gap: .15rem }
}
`;
