/** The files that describe the service to systemd, launchd and the Windows Task Scheduler. */

/** The service stops its parts and then its node, and gives each 22 s. */
const stopSeconds = 60;

/** @param hosts names or ids that limit the unit to one of the machines that share a home folder. @see systemd.service(5) */
export function writeSystemdUnit(
  [program = '', ...args]: readonly string[],
  hosts: readonly string[] = [],
): string {
  const quote = (word: string) => JSON.stringify(word).replaceAll('%', '%%');
  const words = [quote(program), ...args.map((word) => quote(word).replaceAll('$', '$$$$'))];
  return `# Written by "ampmesh up", and removed by "ampmesh down".
[Unit]
Description=ampmesh
StartLimitIntervalSec=0
${hosts.map((host) => `ConditionHost=${hosts.length > 1 ? '|' : ''}${host}\n`).join('')}
[Service]
Type=exec
ExecStart=${words.join(' ')}
Restart=on-failure
RestartSec=2
# The service stops its own processes in order, and restarts one that runs out of memory.
KillMode=mixed
OOMPolicy=continue
TimeoutStopSec=${stopSeconds}

[Install]
WantedBy=default.target
`;
}

/** @see launchd.plist(5) */
export function writeLaunchAgent(label: string, command: readonly string[]): string {
  return `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key><string>${escapeXml(label)}</string>
  <key>ProgramArguments</key>
  <array>
${command.map((word) => `    <string>${escapeXml(word)}</string>`).join('\n')}
  </array>
  <key>RunAtLoad</key><true/>
  <key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>
  <key>ExitTimeOut</key><integer>${stopSeconds}</integer>
  <key>SoftResourceLimits</key><dict><key>NumberOfFiles</key><integer>10240</integer></dict>
</dict>
</plist>
`;
}

/** `conhost --headless` keeps a console window from opening. By default, a task stops on battery and after three days. */
export function writeLogonTask(user: string, command: readonly string[]): string {
  // A path on Windows cannot contain a quote, but a backslash before the closing one would escape it.
  const words = command.map((word) => `"${word.replace(/\\+$/, '$&$&')}"`);
  return `<?xml version="1.0" encoding="UTF-16"?>
<Task version="1.2" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">
  <Triggers><LogonTrigger><UserId>${escapeXml(user)}</UserId></LogonTrigger></Triggers>
  <Principals>
    <Principal id="Author"><UserId>${escapeXml(user)}</UserId><LogonType>InteractiveToken</LogonType></Principal>
  </Principals>
  <Settings>
    <MultipleInstancesPolicy>IgnoreNew</MultipleInstancesPolicy>
    <DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>
    <StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>
    <ExecutionTimeLimit>PT0S</ExecutionTimeLimit>
    <RestartOnFailure><Interval>PT1M</Interval><Count>255</Count></RestartOnFailure>
  </Settings>
  <Actions Context="Author">
    <Exec><Command>conhost.exe</Command><Arguments>--headless ${escapeXml(words.join(' '))}</Arguments></Exec>
  </Actions>
</Task>
`;
}

function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
