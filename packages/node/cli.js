#!/usr/bin/env node
// Runs the program, and passes on signals and its exit code.
const { spawn } = require("node:child_process");
const { signals } = require("node:os").constants;

const child = spawn(require("./program.js")(), process.argv.slice(2), { stdio: "inherit" });
// On Windows, the console sends Ctrl-C to the program too, and `kill` would end it before it has written its report.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.platform === "win32" || child.kill(signal));
child.on("exit", (code, signal) => process.exit(code ?? 128 + signals[signal]));
