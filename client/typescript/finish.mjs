// usage: finish.mjs PACKAGE    for build.sh: completes what tsc has written to PACKAGE/dist, and prints the package.json
//                              for the top of the repository, where npm looks when it installs from a git URL
/* eslint-env node */

import {readFileSync, writeFileSync} from "node:fs";

process.chdir(process.argv[2]);

/**
 * One script with this module and all that it requires.
 * @param {string} entry
 */
function linked(entry) {
  const names = new Set([entry]), modules = [];
  for (const name of names) {
    const text = readFileSync(`dist/node/${name}`, "utf8");
    for (const [, other] of text.matchAll(/require\("(\.\/.+?)"\)/g)) names.add(other);
    modules.push(`"${name}"(exports, require) {\n${text.replace(/^ +/gm, "")}},\n`);
  }
  return ["const loaded = {}, modules = {\n", ...modules, `};
function load(name) {
  if (!modules[name]) return require(name);
  if (!loaded[name]) modules[name](loaded[name] = {}, load);
  return loaded[name];
}
load("${entry}");`];
}

const {version} = JSON.parse(readFileSync("package.json", "utf8"));
writeFileSync("dist/node/version.js", `exports.VERSION = "${version}";\n`);
writeFileSync("dist/web/version.js", `export const VERSION = "${version}";\n`);
writeFileSync("dist/node/keeper_code.js", `exports.KEEPER_CODE = ${JSON.stringify(linked("./keeper_thread.js"), null, 1)}.join("");\n`);
writeFileSync("dist/web/keeper_code.js", 'export {KEEPER_CODE} from "../node/keeper_code.js";\n');
writeFileSync("dist/web/package.json", '{"type": "module"}\n');
const notice = "Don't edit: client/typescript/build.sh --update writes this file, for npm's installs from a git URL.";
process.stdout.write(readFileSync("package.json", "utf8").replace(/\bdist\b/g, "client/typescript/dist")
  .replace("{\n", `{\n  "//": "${notice}",\n`));
