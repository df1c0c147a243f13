/**
 * A request's consent to texts in OpenTelemetry spans. It travels down in the terms, and each answer says whether it
 * still holds. Whatever loses either of them shows no texts.
 */

/** Among the features of one connection: the node enforces an audience for this agent. */
export const audienceFeature = 'has-audience';
/** In the `ext` of a ballot, a broadcast and an offer. */
export const showMark = 'amp/show';
