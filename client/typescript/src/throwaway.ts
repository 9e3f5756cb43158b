// Runs filad for testing.ts, here or in Docker, so that it can't outlive this process. The packages for Python and Go
// have the same three texts, and a test compares them.

import {ChildProcessWithoutNullStreams, execFile, spawn} from "node:child_process";
import {randomBytes} from "node:crypto";
import {once} from "node:events";
import {accessSync, constants, mkdtempSync, rmSync, statSync} from "node:fs";
import {AddressInfo, createServer, Socket} from "node:net";
import {tmpdir} from "node:os";
import {basename, delimiter, join, resolve} from "node:path";

import {after, cancel, now, sleep} from "./timers.js";

const PATIENCE = 120_000;
// For sh -c, with the data's folder and the node's command. The first line of its input has further flags. A second one
// kills the node. So does the end of the input, which also deletes the data: the system closes the pipe however this
// process ends, and Docker closes a container's input when its client is gone. The shell leads a process group,
// and kills that last, because the command can be a script that has started the node.
const LIFELINE = "trap 'kill -9 $node $!; wait; command -p rm -rf -- \"$0\"; kill -9 -$$; exit 1' HUP INT TERM; " +
  "trap '' PIPE; read -r flags; exec 3<&0; \"$@\" $flags & node=$!; " +
  "{ read -r line <&3 && kill -9 $node || kill $$; } & " +
  "wait $node; code=$?; kill -9 $! 2>/dev/null; [ $code != 137 ] || kill -9 -$$; exit $code";
// Anybody could publish an image with the name of ours, so it is never pulled.
const DOCKER_RUN = "run --rm --interactive --pull=never --no-healthcheck --cap-drop=ALL --tmpfs=/tmp --entrypoint=sh " +
  "--publish=127.0.0.1::50051 --publish=127.0.0.1::8080 --env=FILA_PORT=50051 --env=FILA_HTTP_PORT=8080 " +
  "--env=FILA_HOST=0.0.0.0 --env=FILA_ALLOW_INSECURE_BIND=true --env=FILA_DATA_DIR=/tmp/data " +
  "--env=FILA_JSON_PORT=0 --env=FILA_MIN_FREE_DISK=0B";
const DOCKER_ADVICE = "Docker must be running, and have Fila's image, which is never pulled. Build it with " +
  "`docker compose build` in a clone of Fila, or set FILA_IMAGE to the name of yours";

/** The shell around a node, or Docker's client. It ends when the node has. */
export class Throwaway {
  runs = true;
  grpc = "";  // addresses
  http = "";
  private log = "";
  private readonly child: ChildProcessWithoutNullStreams;
  private readonly ended: Promise<unknown>;

  private constructor(program: string, words: string[], env = process.env, private readonly folder = "") {
    // Detached, so that signals for the test's process group, such as Ctrl-C, don't end the clean-up too.
    const child = this.child = spawn(program, words, {env, windowsHide: true, detached: process.platform !== "win32"});
    const note = (text: unknown) => this.log = (this.log + text).slice(-10_000);
    for (const source of [child, child.stdin]) source.on("error", () => undefined);  // `close` follows
    for (const output of [child.stdout, child.stderr]) output.on("data", note);
    this.ended = new Promise((done) => child.on("close", done)).then(() => this.runs = false);
    // A test that forgets close() must still end.
    for (const handle of [child, child.stdin, child.stdout, child.stderr]) (handle as Socket).unref();
  }

  /** Chooses between filad and Docker. The node may not answer yet. */
  static async start(filad: string | undefined, image: string | undefined, flags: string[]): Promise<Throwaway> {
    if (filad && image) throw new TypeError("give filad or image, not both");
    if (!image) {
      const named = filad || process.env.FILAD, found = programCalled(named || "filad");
      if (found) return Throwaway.here(found, flags);
      if (named) throw new Error(`can't find the program ${named}; correct the option filad or FILAD`);
    }
    const docker = programCalled(process.platform === "win32" ? "docker.exe" : "docker");
    if (!docker) throw new Error("can't find the program docker. Install Docker, or on Linux set FILAD to the path of filad");
    return Throwaway.inDocker(docker, image || process.env.FILA_IMAGE || "fila", flags);
  }

  private static async here(filad: string, flags: string[]): Promise<Throwaway> {
    const [grpc, http] = await freePorts(), folder = mkdtempSync(join(tmpdir(), "fila-testing-"));
    // As variables, so that flags can override them. Those of the caller are meant for another cluster.
    const kept = Object.entries(process.env).filter(([name]) => !name.startsWith("FILA_"));
    const env = {...Object.fromEntries(kept), FILA_JSON_PORT: "0", FILA_MIN_FREE_DISK: "0B"};
    const node = new Throwaway("/bin/sh", ["-c", LIFELINE, folder, filad, ...flags, "--data_dir", folder], env, folder);
    [node.grpc, node.http] = [`127.0.0.1:${grpc}`, `127.0.0.1:${http}`];
    node.child.stdin.write(`--port ${grpc} --http_port ${http}\n`);
    return node;
  }

  /** The node begins only when its ports are known, so that it can advertise them. */
  private static async inDocker(docker: string, image: string, flags: string[]): Promise<Throwaway> {
    const name = `fila-test-${randomBytes(8).toString("hex")}`;
    const node = new Throwaway(docker, [...DOCKER_RUN.split(" "), "--name", name, "--", image, "-c", LIFELINE, "/tmp/data", "filad", ...flags]);
    const isPublished = await node.until(async () => {
      const listed = await new Promise<string>((done) => execFile(docker, ["port", name], {windowsHide: true}, (_, text) => done(text)));
      [node.grpc, node.http] = [50051, 8080].map((port) => RegExp(`${port}/tcp -> (127.0.0.1:\\d+)`).exec(listed)?.[1] ?? "");
      return node.grpc && node.http;
    });
    if (!isPublished) throw new Error(`can't run the image ${image}. ${DOCKER_ADVICE}.\n${await node.end()}`);
    node.child.stdin.write(`--advertise ${node.grpc} --http_advertise ${node.http}\n`);
    return node;
  }

  /** The first value that is not empty. Undefined if the process ends before that, or the time is over. */
  async until<Value>(look: () => Promise<Value>): Promise<Value | undefined> {
    for (const limit = now() + PATIENCE; this.runs && now() < limit; await sleep(20)) {
      const found = await look();
      if (found) return found;
    }
    return undefined;
  }

  /** Returns the last lines of the log, when the node and its data are gone. */
  async end(): Promise<string> {
    const timer = after(PATIENCE, () => this.child.kill("SIGKILL"));  // also keeps this process alive
    this.child.stdin.write("\n\n");  // two lines, in case it still waits for the first
    await this.ended;
    cancel(timer);
    if (this.folder) rmSync(this.folder, {recursive: true, force: true});
    return this.log.trim().split("\n").slice(-5).join("\n");
  }
}

function programCalled(name: string): string | undefined {
  const folders = name === basename(name) ? (process.env.PATH ?? "").split(delimiter).filter(Boolean) : [""];
  return folders.map((folder) => resolve(folder, name)).find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return statSync(path).isFile();
    } catch {
      return false;
    }
  });
}

async function freePorts(): Promise<number[]> {
  const probes = [createServer(), createServer()];
  await Promise.all(probes.map((probe) => once(probe.listen(0, "127.0.0.1"), "listening")));
  const ports = probes.map((probe) => (probe.address() as AddressInfo).port);
  await Promise.all(probes.map((probe) => once(probe.close(), "close")));
  return ports;
}
