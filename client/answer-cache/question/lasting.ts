/** Whether the answer to a request may be given again. */

export const anyOf = (words: string): RegExp =>
  new RegExp(`\\b(${words.trim().split(/\s+/).join('|')})\\b`, 'i');

/** The answer changes by itself, or is meant to differ each time. */
const fleeting =
  anyOf(`now today tonight tomorrow yesterday current currently recent recently at\\sthe\\smoment
  you\\sremember earlier(?!\\sthan) did\\s(i|you) ago time\\sis\\sit(?!.*\\d) day\\sis\\sit random randomly another again(?<!^(wh|how\\sdoes).{0,200}) (this|next|last)\\s(hour|morning|week|month|year)`);
/** The same, unless it is asked of a file: "the latest order", "orders per status". */
const fleetingInTheWorld = anyOf('latest newest still yet weather news (?<!http\\s)status(?!\\scode)');

const polite =
  '((please|pls|kindly|briefly|just|also|hi|hey|(can|could|would|will) (you|u|someone)|i (need|want) you to),? ){0,4}';
/** Something is to be done: asked again, it is to be done again. "Email it" is an order, "write an email" is none. */
const actions = new RegExp(
  `${
    anyOf(`send mail email post publish deploy restart delete remove cancel book reserve pay transfer notify
  remind(?!\\sme\\s(wh|how)) schedule run execute install update upload save commit push merge
  write\\s(?!(me\\s)?an?\\s(\\S+\\s){0,2}(email|letter|message|note|reply|apology|function|query|formula|script|regex)\\s).{0,80}\\s(to|into)`)
      .source
  }(?<!\\b(an?|the|my|our|of|for|about|per|average|total) ((?!and|then|to )[\\w-]{1,30} )?(?!to|into)\\w+)`,
  'i',
);
const opening = `^${polite}((in|for|per|on|under|with|using) [^,]+, )?`;
const oneQuestion = new RegExp(
  `${opening}(tell me |explain )?((whats?|which|who|where|when|why|how|is|are|does|do (we|i|they)|(should|must) (we|i))\\b((?! and | then )[^.?!;,]|\\.\\w)*|how (do i|can i|to) ([^.?!;,]|\\.\\w)*)[?.]?$`,
  'i',
);
/** How a request for knowledge begins. */
const inquiry = new RegExp(
  opening +
    anyOf(`whats? which who where when why how is are was were does do\\syou did any anything the top number\\sof \\w+\\s(per|by)
    tell\\sme show give\\sme let\\sme\\sknow i.{1,15}\\sknow list name find identify determine count calculate compute work\\sout add\\sup
    sum total average mean median highest lowest largest smallest convert define maximum minimum overall monthly break\\s?down
    summari[sz]e explain describe compare analy[sz]e examine profile translate draw plot chart visuali[sz]e write draft compose
    gimme teach\\sme remind\\sme\\s(what|how) solve clarify state suggest recommend design plan outline sketch rewrite rephrase proofread brainstorm (can|should|do)\\si (sort|order|rank)\\s(this|these)\\s.{0,40}by
    make\\sthis\\s(paragraph|text|sentence) (make|create)\\s(me\\s)?an?\\s(\\S+\\s){0,3}(agenda|chart|graph|checklist|summary|outline|itinerary|plan|logo|icon|banner|poster)`)
      .source,
  'i',
);

/** Questions as people type them in a hurry: "hens stopped laying, why", "rust vs go", "capital of peru". */
const casual =
  /\b(how (do|can|should) i|what (do|should) i|difference between|i wonder)\b|(,| -|^(hiya|hello|ok|so|yo|sorry)) (why|what|who|how|when (can|do|is))\b|^\S+( \S+)? vs\.? |^(?!dispose)\w+ of |^\d\S*( \S+)? in /i;

/** Why it has to be worked out each time, in words; `undefined` when it asks for knowledge that lasts. */
export function describeFleeting(question: string, hasFiles = false): string | undefined {
  const unclear = 'it may ask for something to be done; put it as a question to have it remembered';
  return describeMomentOrAction(question, hasFiles) ?? (isPutAsQuestion(question) ? undefined : unclear);
}

/** Why no earlier answer will do, in words. */
export function describeMomentOrAction(question: string, hasFiles = false): string | undefined {
  // The way to "undo the latest commit" is the same tomorrow.
  if (
    /^how (do i|can i|to) /i.test(question) &&
    oneQuestion.test(question) &&
    !/\b(now|today|tonight|tomorrow|(this|next) \w+)\b/i.test(question)
  )
    return undefined;
  const moment = fleeting.exec(question) ?? (hasFiles ? null : fleetingInTheWorld.exec(question));
  if (moment !== null) return `with "${moment[0]}" the answer may differ each time`;
  const action = oneQuestion.test(question) ? null : actions.exec(question);
  return action === null ? undefined : `"${action[0]}" may ask for something to be done`;
}

export function isPutAsQuestion(question: string): boolean {
  return (
    (/[?？]\s*$/.test(question) && !/\b((can|could|would|will) you|please)\b/i.test(question)) ||
    inquiry.test(question) ||
    casual.test(question)
  );
}

/** "Who reports to me?" is another question for each who asks it; "tell me" and "how do I" are not. */
export function isAboutAsker(question: string): boolean {
  const idioms =
    /\b((tell|show|give|let|explain to|plan|write|make|find|get|help|remind|walk) me|for me$|how (do|can|should|would) i)\b|^i(['’]d| would| want| need| wonder)\b/gi;
  return /\b(i|me|my|mine|myself)\b/i.test(question.replace(idioms, ''));
}
