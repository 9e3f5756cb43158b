// A test that testing_test.py ends in every way. It never closes its node.
/* eslint-env node */

const {once} = require("node:events");
const {TestNode} = require("fila/testing");

TestNode.start().then(async (node) => {
  console.log(node.url);
  const order = String(await once(process.stdin, "data")).trim();
  process.stdin.destroy();
  if (order === "fail") throw new Error("as ordered");
  if (order === "clear") await node.clear();
  node.client.calls.timeout = 2000;
  if (order === "enqueue") await node.client.queue("mail").enqueue("");
});
