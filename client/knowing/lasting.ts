/** Whether the answer to a request may be given again. */

export const anyOf = (words: string): RegExp =>
  new RegExp(`\\b(${words.trim().split(/\s+/).join('|')})\\b`, 'i');

/** The answer changes by itself, or is meant to differ each time. */
const fleeting =
  anyOf(`now today tonight tomorrow yesterday current currently recent recently at\\sthe\\smoment
  remember earlier did\\s(i|you) ago time\\sis\\sit day\\sis\\sit random randomly another again (this|next|last)\\s(hour|morning|week|month|year)`);
/** The same, unless it is asked of a file: "the latest order", "orders per status". */
const fleetingInTheWorld = anyOf('latest newest still yet weather news status');

/** Something is to be done: asked again, it is to be done again. */
const deeds =
  anyOf(`send mail email post publish deploy restart delete remove cancel book reserve pay transfer notify
  remind schedule run execute install update upload save commit push merge write\\s.{0,80}\\s(to|into)`);

const polite = '^((please|kindly|briefly|(can|could|would|will) you),? |(in|for|per|on) [^,]+, )*';
const oneQuestion = new RegExp(
  `${polite}(tell me |explain )?(what|which|who|where|when|why|how)\\b((?! and | then )[^.?!;,])*[?.]?$`,
  'i',
);
/** How a request for knowledge begins. */
const inquiry = new RegExp(
  polite +
    anyOf(`whats? which who where when why how is are was were does do\\syou did any anything the top number\\sof \\w+\\s(per|by)
    tell\\sme show give\\sme let\\sme\\sknow i.{1,15}\\sknow list name find identify determine count calculate compute work\\sout add\\sup
    sum total average mean median highest lowest largest smallest convert define maximum minimum overall monthly break\\s?down
    summari[sz]e explain describe compare analy[sz]e examine profile translate draw plot chart visuali[sz]e write draft compose`)
      .source,
  'i',
);

/** Why it has to be worked out each time, in words; `undefined` when it asks for knowledge that lasts. */
export function describeFleeting(question: string, hasFiles = false): string | undefined {
  const moment = fleeting.exec(question) ?? (hasFiles ? null : fleetingInTheWorld.exec(question));
  if (moment !== null) return `with "${moment[0]}" the answer may differ each time`;
  const deed = oneQuestion.test(question) ? null : deeds.exec(question);
  if (deed !== null) return `"${deed[0]}" may ask for something to be done`;
  const asksPlainly = /[?？]\s*$/.test(question) && !/\b(you|please)\b/i.test(question);
  if (asksPlainly || inquiry.test(question)) return undefined;
  return 'it may ask for something to be done; put it as a question to have it remembered';
}

/** "Who reports to me?" is another question for each who asks it; "tell me" and "how do I" are not. */
export function isAboutAsker(question: string): boolean {
  const idioms =
    /\b((tell|show|give|let|explain to) me|how (do|can|should|would) i)\b|^i(['’]d| would| want| need| wonder)\b/gi;
  return /\b(i|me|my|mine|myself)\b/i.test(question.replace(idioms, ''));
}
