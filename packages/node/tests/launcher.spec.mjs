// Tests the launcher that `npx kafka-playground` runs, with the platform that it sees replaced.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "vitest";

const folder = "./node_modules/kafka-playground";
const pretend = (platform) => `Object.defineProperty(process, "platform", { value: "${platform}" });`;

// Why: on Windows, passing Ctrl-C on kills the program before it has written its report.
test("on Windows, the launcher leaves Ctrl-C to the program", async () => {
  const script = `
    require("${folder}/program.js");
    ${pretend("win32")}
    require("node:child_process").ChildProcess.prototype.kill = () => console.log("killed");
    process.argv = ["node", "cli.js", "serve", "--json"];
    require("${folder}/cli.js");
    process.emit("SIGINT");`;
  const launcher = spawn(process.execPath, ["-e", script], { stdio: ["pipe", "pipe", "inherit"] });
  const [said] = await once(launcher.stdout, "data");
  launcher.stdin.end();
  expect(said.toString()).not.toContain("killed");
  expect(await once(launcher, "exit")).toEqual([0, null]);
});

// Why: it told the user to install a package that does not exist.
test("a platform without a program is named", () => {
  const { stderr } = spawnSync(process.execPath, ["-e", `${pretend("aix")} require("${folder}/cli.js")`]);
  expect(stderr.toString()).toContain("There is no kafka-playground program for aix");
});
