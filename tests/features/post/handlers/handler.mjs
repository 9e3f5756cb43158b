// The jobs of servers.py in Node. With a certificate and its key, the server speaks only HTTP/2.
//
// usage: node handler.mjs PORT [CERTIFICATE KEY]
import {appendFileSync, existsSync, readFileSync} from 'node:fs';
import {createServer} from 'node:http';
import {createSecureServer} from 'node:http2';
import process from 'node:process';
import {text} from 'node:stream/consumers';
import {pipeline} from 'node:stream/promises';
import {setTimeout as pause} from 'node:timers/promises';

async function* job(request) {
  const task = ['task-id', 'attempt', 'snoozes'].map(name => request.headers[`fila-${name}`]).join(' ');
  const record = event => appendFileSync('records', `${event} ${task}\n`);
  const [steps, then] = (await text(request)).split(' ');
  record('began');
  for (let step = 0; step < Number(steps); step++) yield `${String(step).padStart(7, '0')}\n`.repeat(1024);
  if (then === 'hold') {
    record('held');
    while (existsSync('hold')) await pause(20);
  } else if (then === 'throw') {
    throw new Error('the job failed');
  } else if (then === 'crash') {
    process.kill(0, 'SIGKILL');
  }
  record('finished');
  yield 'end\n';
}

// The pipeline ends the job if the client hangs up, and breaks the answer off if the job throws.
function handle(request, response) {
  response.setHeader('Content-Type', 'text/plain');
  pipeline(job(request), response).catch(console.error);
}

const [port, ...files] = process.argv.slice(2);
const [cert, key] = files.map(file => readFileSync(file));
(cert ? createSecureServer({cert, key}, handle) : createServer(handle)).listen(Number(port), '127.0.0.1');
