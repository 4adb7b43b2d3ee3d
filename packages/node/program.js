// Finds the program in the package for this platform, which npm installs as an optional dependency.
const { optionalDependencies } = require("./package.json");

const system = { darwin: "macos", win32: "windows" }[process.platform] ?? process.platform;
const name = `@kafka-playground/${system}-${process.arch}`;

module.exports = function findProgram() {
  if (!(name in optionalDependencies)) throw new Error(`There is no kafka-playground program for ${system} on ${process.arch}.`);
  try {
    return require.resolve(`${name}/kafka-playground${system === "windows" ? ".exe" : ""}`);
  } catch (cause) {
    throw new Error(`The package ${name} with the program is not installed. Do not omit optional dependencies.`, { cause });
  }
};
