// `cargo xtask lint` installs ESLint under target/, and runs it on all JavaScript, tests included.
import { createRequire } from "node:module";

const require = createRequire(new URL("target/linters/node/", import.meta.url));
const globals = require("globals");

// These files are older than the linter. Do not add to the list.
const exempt = [
  "examples/node/orders.spec.js",
  "examples/node/orders.test.js",
  "examples/node/producer.js",
  "packages/node/cli.js",
  "packages/node/index.js",
  "packages/node/program.js",
  "tests/clients/node/kafkajs.js",
  "tests/clients/node/platformatic.js",
  "tests/clients/node/secured.js",
  "tests/clients/node/steps.js",
  "tests/clients/node/workload.js",
  "www/boot.js",
  "www/front_head.js",
  "www/front_start.js",
  "www/old.js",
  "www/picture.js",
  "www/playground.js",
  "www/sw.js",
  "www/worker.js",
];

export default [
  { ignores: ["**/target/", "dist*/", ...exempt] },
  require("@eslint/js").configs.recommended,
  { rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" } },
  { files: ["www/**"], languageOptions: { globals: { ...globals.browser, ...globals.serviceworker } } },
  { ignores: ["www/**"], languageOptions: { globals: globals.node } },
];
