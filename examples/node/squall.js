// A simulated cluster for one test.
const { execFile, spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { text } = require("node:stream/consumers");
const { setTimeout: sleep } = require("node:timers/promises");
const { promisify } = require("node:util");

// Serves the scenario while `body` runs. Then throws if there is a finding, or a fault without an effect.
async function withCluster(scenario, body) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "squall-"));
  const [readyFile, bundle] = ["ready.json", "bundle.json"].map((name) => path.join(folder, name));
  // With --timeout the cluster ends even if the test is killed.
  const squall = spawn("squall", ["serve", scenario, "--json", "--ready-file", readyFile, "--bundle", bundle, "--timeout", "10m"]);
  const exited = Promise.all([text(squall.stdout), text(squall.stderr), once(squall, "close")]);
  while (!fs.existsSync(readyFile)) {
    const early = await Promise.race([exited, sleep(10)]);
    if (early) throw new Error(`squall did not start: ${early[0]}${early[1]}`);
  }
  const ready = JSON.parse(fs.readFileSync(readyFile, "utf8"));
  const env = { ...process.env, SQUALL_CONTROL: ready.squall_control };
  // Runs `squall ctl`, as in "inject crash node=broker.1" or "heal".
  const ctl = (command) => promisify(execFile)("squall", ["ctl", ...command.split(" ")], { env });
  const errors = [];
  try {
    await body({ brokers: ready.bootstrap_servers.split(","), ctl });
  } catch (error) {
    errors.push(error?.stack ?? error);
  }
  squall.kill();
  const [report, log] = await exited;
  const { findings = [], gates = [], application } = JSON.parse(report || "{}");
  const causes = [...findings.map((one) => `${one.check}: ${one.what}`), ...errors, ...(application?.idle_faults ?? []), ...gates];
  if (causes.length > 0 || squall.exitCode !== 0) throw new Error([...causes, `${log}replay: squall replay ${bundle}`].join("\n"));
  fs.rmSync(folder, { recursive: true });
}

module.exports = { withCluster };
