// The report of `nemuri sim`. data.ts describes its data.

import { byId } from "../../../../drivers/web/shared/dom";
import { drawCauses } from "./causes";
import { followEachOther } from "./charts";
import { drawCpu } from "./cpu";
import { data, shownModes } from "./data";
import { drawCommands, drawFigures, drawHeadline, drawRuns } from "./figures";
import { clock, put, timeUnit } from "./format";
import { drawModesTogether, drawPower } from "./pictures";
import { drawSeeds } from "./seeds";

function aboutRun(): string {
  const runs = Math.max(...data.modes.map((mode) => mode.runs.length));
  const shown = runs > 1 ? `${runs} seeds; the pictures show seed ${data.seed}` : `seed ${data.seed}`;
  const length = data.seconds <= 1200 ? `${data.seconds} s` : `${clock(data.seconds)} (${timeUnit})`;
  return (
    `Simulated by nemuri: ${data.hosts.length + data.otherHosts} hosts, ` +
    `${data.vms.length + data.otherVms} VMs, ${length}; ${shown}.`
  );
}

document.title = `${data.scenario} \u2013 nemuri`;
put("title", data.scenario);
put("about", aboutRun());
put("command", data.command);
byId("repeat-all").hidden = !data.command;
put("made-by", `nemuri ${data.version}`);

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
  for (const id of ["together", "power", "cpu"]) byId(id).hidden = true;
}
drawCommands();
drawRuns();
