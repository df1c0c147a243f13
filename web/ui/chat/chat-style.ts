/** The CSS of the chat. */
export const chatStyle = `
main.in-chat { padding: 0; max-width: none; height: 100dvh; gap: 0; background: var(--paper); font-size: 15px }
main.in-chat > .failed { margin: 0; padding: .5rem 1rem }
.chat { display: flex; flex: 1; min-height: 0 }
.conversation { flex: 1; min-width: 0; display: flex; flex-direction: column }
.chat-head { display: flex; align-items: center; gap: .5rem; height: 3.25rem; flex: none; padding: 0 .75rem 0 1.25rem }
.chat-head h1 { font-size: .95rem; font-weight: 500 }
.turns { flex: 1; overflow-y: auto; padding: .5rem 1.25rem 1.5rem; scrollbar-gutter: stable both-edges; position: relative }
.turn, .chat-foot > *, .welcome > * { max-width: 46rem; width: 100%; margin-inline: auto }
.turn { display: flex; flex-direction: column; gap: .6rem; padding-bottom: 1.75rem }
.asked { display: flex; flex-direction: column; align-items: end; gap: .2rem }
.bubble { background: var(--fill); border-radius: 1.25rem; padding: .55rem 1.1rem; max-width: 85%; line-height: 1.6 }
.on-hover { display: flex; opacity: 0 }
.asked:hover .on-hover, .on-hover:focus-within { opacity: 1 }
.chips { display: flex; flex-wrap: wrap; gap: .35rem; align-items: center; max-width: 100% }
.chip { display: inline-flex; align-items: center; gap: .35rem; max-width: 16rem; border: 1px solid var(--line); border-radius: .6rem; padding: .15rem .55rem; font-size: .8rem }
.chip .icon { width: .95rem; height: .95rem; color: var(--quiet) }
.chip .tool { padding: .2rem; min-width: 0; min-height: 0; margin-right: -.3rem }
.steps { font-size: .85rem; color: var(--quiet) }
.steps summary { display: flex; align-items: center; gap: .45rem; color: inherit; width: fit-content; max-width: 100%; list-style: none }
.steps summary .icon:first-child { color: var(--brand) }
.steps summary .icon:last-child { width: .9rem; transition: rotate .15s }
.steps[open] summary .icon:last-child { rotate: 90deg }
.steps ol { list-style: none; margin: .3rem 0 .2rem .5rem; padding: 0; border-left: 1px solid var(--line) }
.steps li { padding: .2rem 0 .2rem 1rem; position: relative }
.steps li::before { content: ""; position: absolute; left: -3.5px; top: .7rem; width: 6px; height: 6px; border-radius: 50%; background: var(--quiet) }
.shimmer, .pulse { animation: pulse 1.2s ease-in-out infinite alternate }
.pulse { flex: none; width: .5rem; height: .5rem; margin: 0 .4rem; border-radius: 50%; background: currentColor; color: var(--quiet) }
@keyframes pulse { to { color: var(--brand) } }
.writing .prose > p:last-of-type:last-child::after { content: ""; display: inline-block; width: .55rem; height: .55rem; margin-left: .35rem; border-radius: 50%; background: var(--ink) }
.withdrawn, .withdrawn summary { color: var(--quiet); font-size: .85rem }
.turn .prose { line-height: 1.7 }
.turn .prose p { margin: 0 0 .75rem }
.turn .prose > :last-child { margin-bottom: 0 }
.cite { display: inline-block; min-width: 1.2rem; padding: 0 .3rem; border: 0; border-radius: .6rem; font-size: .7rem; font-weight: 600; line-height: 1.2rem; text-align: center; vertical-align: .1em; color: var(--brand); background: color-mix(in srgb, var(--brand) 12%, var(--paper)) }
.cite + .cite, .cites + .cites { margin-left: 2px }
.cites { white-space: nowrap }
button.cite:hover { background: var(--brand); color: var(--paper) }
.sources { list-style: none; margin: .2rem 0 0; padding: 0; display: grid; grid-template-columns: repeat(auto-fill, minmax(min(13.5rem, 100%), 1fr)); gap: .5rem }
.source { display: grid; grid-template-columns: auto minmax(0, 1fr); gap: 0 .5rem; align-items: center; width: 100%; height: 100%; padding: .55rem .7rem; border-radius: .75rem; text-align: left; font-size: .82rem }
.source:hover { background: var(--ground); border-color: var(--line) }
.source.correction { border-style: dashed }
.source :is(b, small) { overflow-wrap: anywhere; grid-column: 2; font-weight: 500 }
.source small { font-weight: 400 }
.notes { font-size: .78rem; color: var(--quiet) }
.turn .notes .prose p { margin: 0 }
.notice { display: flex; gap: .6rem; padding: .6rem .8rem; border-radius: .75rem; font-size: .87rem; background: color-mix(in srgb, var(--tone) 9%, var(--paper)) }
.notice > .icon { color: var(--tone); margin-top: .1rem }
.notice ul { margin: .2rem 0 0; padding-left: 1.1rem }
.notice blockquote { margin: .3rem 0; padding-left: .6rem; border-left: 2px solid var(--tone) }
.notice button { overflow-wrap: anywhere; text-align: left }
.notice b { font-weight: 600 }
.actions { display: flex; flex-wrap: wrap; align-items: center; gap: 2px; margin-left: -.45rem }
.inline-form { border: 1px solid var(--line); border-radius: 1rem; padding: .6rem 1rem 1rem }
.chat-foot { padding: 0 1.25rem; position: relative }
.chat-foot > .to-end { position: absolute; top: -3rem; left: calc(50% - 1rem); width: 2rem; background: var(--paper); border: 1px solid var(--line); border-radius: 50% }
.hint { text-align: center; font-size: .82rem; padding: .35rem 0 .5rem }
.composer { border: 1px solid var(--line); border-radius: 1.5rem; padding: .55rem .6rem .55rem; background: light-dark(#fff, #26272b); box-shadow: 0 4px 18px #0000000d }
.composer:has(textarea:focus) { outline: 1px solid var(--brand); outline-offset: -1px }
.composer > .chips, .composer > .failed { padding: .2rem .5rem }
.composer textarea { border: 0; outline: 0; background: none; resize: none; max-height: 35dvh; padding: .4rem .6rem .6rem; font-size: 16px }
.bar { display: flex; align-items: center; gap: .25rem }
.send { display: grid; place-items: center; flex: none; width: 2.15rem; height: 2.15rem; padding: 0; border: 0; border-radius: 50%; background: var(--ink); color: var(--paper) }
.send:disabled { opacity: .25 }
.send .icon { stroke-width: 2.3 }
.menu { position: relative; min-width: 0 }
.menu summary { list-style: none; border-radius: 1rem; padding-inline: .6rem; max-width: 100% }
.composer .chosen { color: var(--brand); background: color-mix(in srgb, var(--brand) 11%, var(--paper)) }
.popup { position: absolute; z-index: 2; bottom: calc(100% + .4rem); left: 0; width: min(17rem, 75vw); max-height: 40dvh; overflow-y: auto; padding: .3rem .5rem .5rem; background: var(--paper); border: 1px solid var(--line); border-radius: .9rem; box-shadow: 0 8px 28px #00000024; font-size: .9rem }
.popup :is(label, p) { margin: 0; padding: .35rem .5rem; border-radius: .5rem }
.popup label:hover { background: var(--fill); cursor: pointer }
.drop-cover { position: fixed; inset: 0; z-index: 9; display: flex; gap: .6rem; align-items: center; justify-content: center; font-size: 1.3rem; background: color-mix(in srgb, var(--paper) 92%, transparent); outline: 2px dashed var(--brand); outline-offset: -1rem; pointer-events: none }
.welcome { flex: 1; display: flex; flex-direction: column; justify-content: center; padding: 1rem 1.25rem 8vh }
.welcome > :is(h1, p, a) { text-align: center }
.welcome h1 { font-size: clamp(1.35rem, 5vw, 1.9rem); font-weight: 500; letter-spacing: -.02em }
.welcome h1 .icon { width: 1.1em; height: 1.1em; margin-right: .6rem; vertical-align: -.17em; color: var(--brand) }
.welcome > p { margin-block: .5rem 1.6rem }
.examples { display: flex; flex-direction: column; align-items: start; min-height: 8.5rem; padding: 1rem .6rem 0 }
.examples .tool { font-size: .9rem; padding: .45rem .55rem; gap: .65rem; text-align: left }
.source-panel { width: min(34rem, 44%); display: flex; flex-direction: column; border-left: 1px solid var(--line); background: var(--paper); outline: 0; font-size: 14px }
.source-head { padding: .65rem .75rem .6rem 1.25rem; border-bottom: 1px solid var(--line) }
.source-head h2 { margin: 0 0 0 .25rem }
.source-head .facts + .bar { margin: .4rem 0 0 -.45rem }
.source-head [aria-pressed=true] { background: var(--fill); color: var(--ink) }
.facts { display: flex; flex-wrap: wrap; gap: .1rem 1.1rem; font-size: .85rem }
.source-body { flex: 1; overflow-y: auto; padding: .6rem 1.25rem 2rem; line-height: 1.65; outline-offset: -2px }
.source-body p { margin: .7rem 0 }
.source-body .cited { margin-inline: -.7rem; padding: .5rem .7rem; border-radius: .5rem; background: light-dark(#fffaeb, #2e2b1f); box-shadow: inset 3px 0 #e5b93c }
.cited mark { color: inherit; background: light-dark(#ffe792, #5f4e12); border-radius: 3px }
.page-mark { border-bottom: 1px solid var(--line); margin-top: .4rem }
.pdf .bar { justify-content: center; margin-bottom: .4rem }
.pdf canvas { width: 100%; border: 1px solid var(--line); border-radius: 4px; background: #fff }
.pdf.large canvas { width: 180% }
.how { font-size: 14px }
.tier { display: grid; grid-template-columns: repeat(var(--columns, 1), minmax(0, 1fr)); gap: .6rem; margin-top: .8rem }
.tier.lone { max-width: 21rem; margin: 0 auto }
.machine { border: 1px solid var(--line); border-radius: .9rem; padding: .5rem; background: var(--ground) }
.machine-name { display: flex; align-items: center; gap: .4rem; padding: 0 .3rem; font-size: .82rem; font-weight: 500 }
.machine-name small { flex: none; font-weight: 400 }
.participant { margin-top: .4rem; padding: .5rem .6rem; border: 1px solid var(--line); border-radius: .6rem; background: var(--paper) }
.participant .icon { color: var(--brand) }
.lines { position: relative; height: 2.6rem }
.lines svg { display: block; width: 100%; height: 100%; overflow: visible }
.lines path { fill: none; stroke: var(--brand); stroke-width: 1.5; vector-effect: non-scaling-stroke }
.lines .unused { stroke: var(--quiet); stroke-dasharray: 4 4 }
.lines::after { content: ""; position: absolute; bottom: -6px; left: calc(50% - 5px); border: 5px solid transparent; border-top: 7px solid var(--brand) }
.result { display: flex; align-items: center; gap: .45rem; width: fit-content; margin: 0 auto; padding: .45rem 1rem; border-radius: 2rem; background: color-mix(in srgb, var(--brand) 11%, var(--paper)) }
.ballot { margin: .5rem 0 } .ballot meter { display: block; width: 100% }
@media (hover: none) { .on-hover { opacity: 1 } }
@media (prefers-reduced-motion) { .shimmer, .pulse { animation: none } }
@media (max-width: 68rem) {
  .source-panel { position: relative; width: 100%; border: 0 }
  .chat:has(.source-panel) .conversation { position: absolute; inset: 0; visibility: hidden } .chat-head h1 { visibility: visible }
  .shell:has(.source-panel) .show-side { display: none }
}
@media (max-width: 36rem) {
  .turns { padding-inline: 1rem; scrollbar-gutter: auto }
  .chat-foot { padding: 0 .6rem }
  .tier { grid-template-columns: minmax(0, 1fr) } .tier.lone { max-width: none }
  .lines { height: 1.6rem; width: 1.5px; margin: auto; background: var(--brand) } .lines svg { display: none }
}
`;
