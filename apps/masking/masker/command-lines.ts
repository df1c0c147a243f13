/** Passwords in command lines, which sudo, cron and shells write into logs. The last group of each pattern is the secret. */

/** The arguments between a program and its password. */
const gap = /[^\r\n|;]{0,120}?/.source;
/**
 * Captures a flag's value of 4 to 200 characters. Another flag or a placeholder such as `$TOKEN` is no
 * value.
 */
const flagValue = /["']?(?![-$<{[])((?:[^\s"'`\\]|\\\\|\\(?!["n])){4,200})/.source;
/** A manual continues with prose or a name in capitals, so such a value needs a digit or mixed case. */
const unlikeProse = /(?=\S{0,80}(?:\d|[a-z][A-Z]))/.source;

const after = (...starts: readonly string[]) => new RegExp(`(?:${starts.join('|')})${flagValue}`, 'dg');

/** The flag's name says that a secret follows. */
export const namedFlag = after(
  `(?:-|(?<![\\w-]))-(?:[a-z\\d]{1,20}[-.]){0,3}(?:[Pp]ass(?:word|wd|phrase)?|token|secret|(?:api|secret)-key) ${unlikeProse}`,
  `-(?:requirepass|(?:src|dest)?(?:store|key)pass) `,
  '-pass(?:in|out|word)? ["\']?pass:',
);

/** Short flags such as `-p`, which carry a password only after certain programs. */
export const shortFlag = after(
  `\\b(?:mysql|mariadb|7z[ar]? )${gap} -p`,
  '\\bsshpass -p ?',
  `\\bredis-cli${gap} -a `,
  `\\bcurl${gap} (?:-u|--user) [^\\s:]{1,80}:`,
  `\\b(?:(?:docker|podman|registry|az|oc) login|mongo(?:sh|dump|restore|export|import)|cqlsh|user(?:add|mod))(?= )${gap} -p `,
  `\\b(?:sqlcmd|ipmitool|mosquitto_[ps]ub|(?<!\\.)(?:un)?zip)(?= )${gap} -P `,
  `\\bldap(?:search|add|modify|delete|passwd|whoami)${gap} -w `,
  `\\bsnmp(?:walk|get|set)${gap} -c `,
  `\\bssh-keygen${gap} -N `,
  `\\bopenssl enc${gap} -k `,
  `\\bsmbclient${gap} -U ["']?[^\\s%]{1,80}%`,
);

/** The password is an argument without a flag. */
export const positional = after(
  '\\bhtpasswd(?: -[A-Za-z]{1,6}){0,3} -[A-Za-z]{0,4}b[A-Za-z]{0,4}(?: -[A-Za-z]{1,6}){0,3}(?: \\S{1,200}){1,2} ',
  '\\brabbitmqctl (?:add_user|change_password) \\S{1,80} ',
  `\\b(?:mysqladmin|nmcli)${gap} password `,
  `\\bsqlplus (?:-\\w )?\\w{1,80}/`,
  `\\becho ["']?[\\w.-]{1,80}:(?=${gap}\\| ?(?:sudo )?chpasswd)`,
);
