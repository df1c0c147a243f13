/** Whether a log line reports a failure. The patterns have the syntax that RE2 and JavaScript share, and ignore case. */

const failureLevels = 'error|err|fatal|panic|crit|critical|emerg|severe';

/** A line that states one of these levels is healthy, whatever other words it has. */
export const healthyLevelPattern = String.raw`(?:^|[\s{,])"?(?:level|lvl|severity|levelname|log\.level)"?(?:=|: ?)"?(?:trace|debug|info|information|notice|[123]0)\b`;
/** Servers log their failed requests at the level of all others. */
export const failedRequestPattern = String.raw`(?:HTTP/[\d.]+"? |status"?[=:] ?"?)5\d\d\b`;
/** Every error matches this pattern, and so do some healthy lines. */
export const errorPattern = String.raw`\b(?:${failureLevels})\b|(?:exception|error):|"level": ?[56]0\b|${failedRequestPattern}`;

const healthyLevel = new RegExp(healthyLevelPattern, 'i');
const failedRequest = new RegExp(failedRequestPattern, 'i');
const error = new RegExp(errorPattern, 'i');

export const isErrorLine = (text: string) => (healthyLevel.test(text) ? failedRequest : error).test(text);

const errorOrWarning = new RegExp(
  String.raw`\b(?:${failureLevels}|warn|warning)\b|exception\b|"level": ?[456]0\b| 5\d\d$`,
  'i',
);

/** Recognises failures for ranking. It also accepts warnings, and the status at the end of a template. */
export const failureMark = {
  test: (text: string) => errorOrWarning.test(text) && (!healthyLevel.test(text) || failedRequest.test(text)),
};
