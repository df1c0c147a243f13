/** English words and phrases that one wording of a question may have and another may lack. */

const list = (text: string): readonly string[] => text.trim().split(/\s*,\s*/);

/** They add nothing anywhere. */
export const fillers = list(`
  the, a, an, some, any, is, are, am, was, were, be, been, being, do, does, did, has, have, had, having, have got, has got, there, exist,
  what, which, that, it, its, they, them, their, this, these, those, here, and, but, so, also, i, me, my, we, us, our, you, your,
  please, pls, plz, kindly, thanks, thx, thank you, cheers, hi, hey, hello, sorry, quick question, quick one, by the way, btw,
  actually, really, basically, exactly, roughly, usually, typically, normally, generally, in general, properly, correctly,
  can you, could you, would you, will you, can u, can someone, can anyone, could someone, would you mind, for me, for us, to me,
  tell me, show me, give me, get me, find me, let me know, let me see, help me, remind me, walk me through, talk me through,
  i want to know, would like to know, i need to know, do you know, anyone know, happen to know, any idea, no idea,
  i wonder, i was wondering, i am wondering, just wondering, i am curious, out of curiosity, just curious, not sure,
  i would like, would like to see, i want to see, i need to see, i am looking for, go about, the name of, the names of,
  the attached, this attached, according to, going by, looking at, would, one of, all the, all of, all our, corresponding, respective, a bit, the person who, was it that, is it that, guys, folks, quickly tell me, for reference, in your opinion, if possible,
  hiya, yo, ugh, um, hmm, lol, mate, dude, hi team, hi all, hi everyone, good morning, good afternoon, excuse me, thanks in advance, many thanks, asap,
  possibly, maybe, perhaps, honestly, seriously, anyway, approximately, what even, on earth is, the heck, the hell, if you please, if you can, so kind as to, be a dear,
  silly question, dumb question, stupid question, random question, simple question, newbie question, bottom line, i forget, i should like to know,
  located, situated`);

/** They add nothing at the start of a clause. */
export const openers = list(`
  show, show all, list, list all, list out, a list of, list of, name, name all, find, find all, find out, give, display, identify,
  determine, calculate, compute, work out, figure out, look up, pull up, return the, return their, return its, get the, state the, provide, convert, explain, describe,
  tell me about, i need, we need, need, i want, we want, i am trying, trying, looking for, can i see, can i get a, could i get, could i have,
  ok, okay, well, just, help, all, advise, clarify, teach me, tell, state, request you to, question, one question, you know, want to, i have forgotten`);

/** One question may have such a word to spare; when each has another, they differ: "get a visa", "use a visa". */
export const vagueWords = list(`
  get, use, make, take, go, come, put, offer, provide, belong to, associated, count as, considered, sound, needed, required,
  all, both, contain, happen, occur, take place, appear, listed, recorded, involve, apply to, found in,
  thing, ones, kind of, sort of, type of,
  typical, usual, proper, correct, recommended, ideal, either, responsible for, based, overall, altogether, in total, ever,
  amount, figure, level, worth, idea, option, tips, advice, info, information, best way, good way, easy way, easiest way`);

/** From a preposition to the role that it gives the words behind it. It need not have a counterpart; the role must fit. */
export const links: ReadonlyMap<string, string> = new Map(
  list(
    `of, in during across among, on, at, for, to into onto, from, by, with using via, about regarding, as, than, between`,
  )
    .map((line) => line.split(' '))
    .flatMap((words) => words.map((word) => [word, words[0]!] as const)),
);

/** These give a role too, and must have a counterpart. */
export const tellingLinks = list(`
  per, each, every, before, after, since, until, without, except, excluding, including, over, under, above, below, against, near, instead, if`);

/** Roles that may stand for each other: "sales in May", "sales for May". */
export const nearLinks = list(`
  in of, for of, at of, of on, at in, for in, in on, at on, for on, at for, about of, about on, from of, in with,
  for to, as in, on with, by with, by in, between from, at with`);

const attachment =
  '(data|dataset|table|file|csv|sheet|spreadsheet|workbook|attachment|text|document|doc|notes|pdf)';

/**
 * Words whose weight hangs on their place; the first form that fits decides. It is tried on the question with the word
 * in brackets, and with a `?` in front when that wants a yes or no.
 */
export const weightsByPlace: readonly (readonly [RegExp, 'telling' | 'vague' | 'none'])[] = [
  // Mere manner of speaking: "how often does it need oiling".
  [
    /\bhow long .*\[for\]$|\bhow (often|long|much) .*\[needs?\] \w+ing\b|\bhttp \[(status|error|code)\]/,
    'none',
  ],
  // A small word that names a thing: "vitamin a", "in the us", "9 am", "a for loop".
  [/\[a\]( [^\w¶#.]| (in|of|and|or|is|per|to)\b|$)|\d \[am\]/, 'telling'],
  [
    /\b(the|an?|many|our) \[(us|it|for|with|in|and)\]|\b(is|was|of|in|for) \[us\] \w|^define \[\w+\]( in |$)/,
    'telling',
  ],
  [/\[this\] (day|week|month|quarter|year)|\[do\](?<=\b(does|do|did) .*)( in |$)/, 'telling'],
  [/\[(on|for|about|from|of)\]$|^(?!wh(at|ich)).*\[in\]$|\b(log|sign|check) \[in\]/, 'telling'],
  // A phrase of small words alone adds a circumstance: "with me in it", "for them".
  [
    /\[(with|from|by|on|in|at|about)\] (me|us|you|it|them|that)( ,| in\b| on\b|$)|\[(with|from|by)\] (me|us|them)\b|\[(for|to)\] them\b|\b(i am|we are|they are) \[(there|here|in)\]/,
    'telling',
  ],
  [
    /\b(with|for|from|by|in|on|at) (the |an? |some )?\[(things?|ones|tips|advice|info|information|options?|offers?|sound|use|figures?|level|both)\]/,
    'telling',
  ],
  [/\[anything\] (unusual|odd|strange|notable|that st|stand)/, 'none'],
  // A vague word that narrows the question: "a used car", "how many types", "delete all branches".
  [
    /\b(the|an?|of|for|many|which) \[(used|listed|recorded|required|offers?|sound)\]|\bmany \[(kind|sort|type|level|option|idea|tip)s\]/,
    'telling',
  ],
  [
    /(^\?|\b(not|how to(?! list| see| show)) ).*\[(all|both)\]|(^\?|\bnot ).*\[(has|have|had)\] to\b|^\?.*\[(need|needed|required)\]/,
    'telling',
  ],
  [
    /\b(is|are|some|suggest|recommend) (an? )?\[good\] (to|way|\S+( \S+)? (for|to))\b|\bsome \[good\]/,
    'vague',
  ],
  [
    /\bthe \[(main|key|major)\] (difference|cause|reason|benefit|advantage|symptom|risk|step)|\[(right|best)\] ways?\b/,
    'none',
  ],
  [
    /\[(run|runs|running)\] (so )?slow|\[(error|status|code|operator|command|keyword)\](?<=^(define|what does) .*[^a-z ] (\w+ )?\[\w+\])/,
    'vague',
  ],
  // The rest of the question says it already.
  [/\[(degrees?|°)\] (f|c|fahrenheit|celsius)\b|\[year\] \d{4}|\[version\] \d|^\[meant\]|.\[whose\]/, 'none'],
  [
    /\[when\] (is|was) .*\b(deadline|date|best time)\b|\[who\] (is|are|was|were) (the|our) (top|\d)|\[city\] is the (\w+ )?capital/,
    'none',
  ],
  [
    /\b(what|which) \[questions\] .* ask\b|\[(sorted|ordered)\] (in \w+ order|alphabetically)|^\?.*\[can\] .*\bsafely/,
    'none',
  ],
  // It points at the files, which are the same for both questions.
  [
    new RegExp(
      `\\b(this|these|attached) \\[${attachment}\\]|^(?!how to).*\\b(in|does|from) the \\[${attachment}\\]( ,| have| contain|$)`,
    ),
    'none',
  ],
  // "Customers who cancelled" asks for no person, and "tell me if" sets no condition.
  [/(\w\w[^s]s|people|staff|one) \[(who|where)\]|^\?.*\b(know|me|wonder|wondering) \[(if|whether)\]/, 'none'],
  // "How long do I boil it?" is "How long should I boil it?".
  [
    /^(?!\?).*(\[(can|could|should|shall|must|will)\] (i|you)\b|\b(i|you) \[(can|could|should|must|need|will)\])/,
    'none',
  ],
];

/** Small words that may be left out, but not exchanged: two questions differ when each has another of such a row. */
export const contrasts: readonly (readonly RegExp[])[] = [
  [/^(?!where).*\b(can|could) i\b/, /\b((should|must) i|i (need|have to))\b/, /\b(have i|i have(?! to))\b/],
  [/\b(i|my)\b/, /\b(we|our)\b/, /\btheir\b/],
  [/\b(do|did) (i|we)\b/, /^(wh|how|do).*\b(me|us)\b/],
  [/^(?!.*\b(how to|you))/, /^(?!.*\bhow to).*\b(your|you have ever|(are|about|to|as|did|have) you)\b/],
  [/\bam i\b/, /\b(are you|do people)\b/],
  [/\bhow to\b/, /\bhow (?!to |is |are |,)\w/],
  [/\bhow to (?!get|use|make|take)/, /\bhow to (get|use|make|take) (an?|my|the) (\w+ed |.* me\b)/],
  [/\b(do|does|did) .* have\b(?! to)/, /\b(use[sd]?|take[sn]?|took|need(s|ed)?|g[ia]ve[sn]?|ma[kd]es?)\b/],
  [/^(who|which \w+) (is|are) (an?|the) /, /^(who|which \w+) (has|have) (an?|been the) /],
  [
    /^(meant an?|define) /,
    /^(name|list|find|show|give|i need|i want|what is the)\b(?!.* (definition|meaning|meant|define|what|explanation))/,
  ],
  [/\b(what|which) time\b/, /\b(what|which) day\b/, /\b(what|which) date\b/],
  [/\bwhich team\b/, /\b(which|what) (person|people)\b/],
  [/\bhow many\b/, /\bnumber of (the|this|my|an?) \w+[^s ]\b/],
  [/\b(average|mean|total|unit|highest|lowest) price/, /\b(average|mean|total|unit|highest|lowest) cost/],
  [/\bby (\w+day|\d|january|february|march|april|may|june|july|august|\w+ber)\b/, /\b(in|on|each|every) /],
  [/\b(has|have|with) an? /, /\b(has|have|with) (one|1|a single) /],
  [/\btop (row|line|floor|shelf)\b/, /\b(highest|max|maximum)\b/],
  [/\bmust( \w+)? not\b/, /\bnot( \w+)? (have|need)\b/],
  [/\b(by|per) (day|week|month|year)\b/, /\bin an? (day|week|month|year)\b/],
  [/\bin \w+(ish|ch|ese|an)$/, /\b(for|of|with) the \w+(ish|ch|ese|ans)$/],
  [/\b(has|have) not (?!been)/, /\b(has|have) not been\b/],
  [/\b(stop|stopped|forget|forgot) \w+ing\b/, /\b(stop|stopped|forget|forgot) to\b/],
  [/\bthe \w+ of \w/, /\bthe \w+ of$/],
  [/\b(explain|describe)\b/, /\b(show|list|find|display)\b(?!.* (how|why|what))/, /\bconvert\b/],
  [/^meant \S+$/, /^what (is|are) (the|our|my) \S+$/, /\bthe name of the \S+$/],
  [/\bnot to\b/, /\bnot \w+ .*\bto\b/],
  [/\bthan \w/, /\bthan$/],
  [/\b(sen[dt]|pa(y|id)|s(ell|old)|g[ia]ve)\b.* to /, /\b(sen[dt]|pa(y|id)|s(ell|old)|g[ia]ve)\b.* for /],
  [/^meant /, /^(what|which)\b.*\b(this|some|do|for|on|at)\b/],
  [/^(what|which)\b.*\b(do|can) i\b/, /^(what|which)\b.*\bdo you\b/],
  [/^(is|are) there\b/, /^(is|are) (?!there)(\w+ ){1,3}an? /],
  [/\b(on|to|for|with|about) (you|me)$/, /\bif (i|you) .* (on|to|for|with|about) (?!you|me)/],
  [/^when (do|does|is|did)\b/, /^what if\b/],
  [/\d (%|percent)/, /\bwhat (%|percent)/],
];
