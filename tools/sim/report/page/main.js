function drawHeader() {
  document.title = `${data.scenario} \u2013 nemuri`;
  put('title', data.scenario);
  put('about', data.begin ? aboutPool() : aboutRun());
  put('command', data.command);
  document.getElementById('repeat-all').hidden = !data.command;
  put('made-by', `nemuri ${data.version}`);
}

function aboutPool() {
  const hosts = data.hosts.length + data.otherHosts;
  return `${hosts} hosts, ${timeLabel(0, true)} to ${timeLabel(data.seconds, true)}.`;
}

function aboutRun() {
  const runs = Math.max(...data.modes.map((mode) => mode.runs.length));
  const shown = runs > 1 ? `${runs} seeds; the pictures show seed ${data.seed}` : `seed ${data.seed}`;
  const length = data.seconds <= 1200 ? `${data.seconds} s` : clock(data.seconds) + ` (${timeUnit})`;
  return `Simulated by nemuri: ${data.hosts.length + data.otherHosts} hosts, ` +
    `${data.vms.length + data.otherVms} VMs, ${length}; ${shown}.`;
}

drawHeader();
drawHeadline();
drawFigures();
drawCauses();
drawSeeds();
if (shownModes.length) {
  drawModesTogether();
  drawPower();
  drawCpu();
  followEachOther();
} else {
  for (const id of ['together', 'power', 'cpu']) document.getElementById(id).hidden = true;
}
if (data.begin) {
  document.getElementById('repeat').hidden = true;
} else {
  drawCommands();
  drawRuns();
}
