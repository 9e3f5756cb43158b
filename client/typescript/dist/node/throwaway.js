"use strict";
// Runs filad for testing.ts, here or in Docker, so that it can't outlive this process. The packages for Python and Go
// have the same three texts, and a test compares them.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Throwaway = void 0;
const node_child_process_1 = require("node:child_process");
const node_crypto_1 = require("node:crypto");
const node_events_1 = require("node:events");
const node_fs_1 = require("node:fs");
const node_net_1 = require("node:net");
const node_os_1 = require("node:os");
const node_path_1 = require("node:path");
const timers_js_1 = require("./timers.js");
const PATIENCE = 120000;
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
class Throwaway {
    constructor(program, words, env = process.env, folder = "") {
        this.folder = folder;
        this.runs = true;
        this.grpc = ""; // addresses
        this.http = "";
        this.log = "";
        // Detached, so that signals for the test's process group, such as Ctrl-C, don't end the clean-up too.
        const child = this.child = (0, node_child_process_1.spawn)(program, words, { env, windowsHide: true, detached: process.platform !== "win32" });
        const note = (text) => this.log = (this.log + text).slice(-10000);
        for (const source of [child, child.stdin])
            source.on("error", () => undefined); // `close` follows
        for (const output of [child.stdout, child.stderr])
            output.on("data", note);
        this.ended = new Promise((done) => child.on("close", done)).then(() => this.runs = false);
        // A test that forgets close() must still end.
        for (const handle of [child, child.stdin, child.stdout, child.stderr])
            handle.unref();
    }
    /** Chooses between filad and Docker. The node may not answer yet. */
    static async start(filad, image, flags) {
        if (filad && image)
            throw new TypeError("give filad or image, not both");
        if (!image) {
            const named = filad || process.env.FILAD, found = programCalled(named || "filad");
            if (found)
                return Throwaway.here(found, flags);
            if (named)
                throw new Error(`can't find the program ${named}; correct the option filad or FILAD`);
        }
        const docker = programCalled(process.platform === "win32" ? "docker.exe" : "docker");
        if (!docker)
            throw new Error("can't find the program docker. Install Docker, or on Linux set FILAD to the path of filad");
        return Throwaway.inDocker(docker, image || process.env.FILA_IMAGE || "fila", flags);
    }
    static async here(filad, flags) {
        const [grpc, http] = await freePorts(), folder = (0, node_fs_1.mkdtempSync)((0, node_path_1.join)((0, node_os_1.tmpdir)(), "fila-testing-"));
        // As variables, so that flags can override them. Those of the caller are meant for another cluster.
        const kept = Object.entries(process.env).filter(([name]) => !name.startsWith("FILA_"));
        const env = { ...Object.fromEntries(kept), FILA_JSON_PORT: "0", FILA_MIN_FREE_DISK: "0B" };
        const node = new Throwaway("/bin/sh", ["-c", LIFELINE, folder, filad, ...flags, "--data_dir", folder], env, folder);
        [node.grpc, node.http] = [`127.0.0.1:${grpc}`, `127.0.0.1:${http}`];
        node.child.stdin.write(`--port ${grpc} --http_port ${http}\n`);
        return node;
    }
    /** The node begins only when its ports are known, so that it can advertise them. */
    static async inDocker(docker, image, flags) {
        const name = `fila-test-${(0, node_crypto_1.randomBytes)(8).toString("hex")}`;
        const node = new Throwaway(docker, [...DOCKER_RUN.split(" "), "--name", name, "--", image, "-c", LIFELINE, "/tmp/data", "filad", ...flags]);
        const isPublished = await node.until(async () => {
            const listed = await new Promise((done) => (0, node_child_process_1.execFile)(docker, ["port", name], { windowsHide: true }, (_, text) => done(text)));
            [node.grpc, node.http] = [50051, 8080].map((port) => RegExp(`${port}/tcp -> (127.0.0.1:\\d+)`).exec(listed)?.[1] ?? "");
            return node.grpc && node.http;
        });
        if (!isPublished)
            throw new Error(`can't run the image ${image}. ${DOCKER_ADVICE}.\n${await node.end()}`);
        node.child.stdin.write(`--advertise ${node.grpc} --http_advertise ${node.http}\n`);
        return node;
    }
    /** The first value that is not empty. Undefined if the process ends before that, or the time is over. */
    async until(look) {
        for (const limit = (0, timers_js_1.now)() + PATIENCE; this.runs && (0, timers_js_1.now)() < limit; await (0, timers_js_1.sleep)(20)) {
            const found = await look();
            if (found)
                return found;
        }
        return undefined;
    }
    /** Returns the last lines of the log, when the node and its data are gone. */
    async end() {
        const timer = (0, timers_js_1.after)(PATIENCE, () => this.child.kill("SIGKILL")); // also keeps this process alive
        this.child.stdin.write("\n\n"); // two lines, in case it still waits for the first
        await this.ended;
        (0, timers_js_1.cancel)(timer);
        if (this.folder)
            (0, node_fs_1.rmSync)(this.folder, { recursive: true, force: true });
        return this.log.trim().split("\n").slice(-5).join("\n");
    }
}
exports.Throwaway = Throwaway;
function programCalled(name) {
    const folders = name === (0, node_path_1.basename)(name) ? (process.env.PATH ?? "").split(node_path_1.delimiter).filter(Boolean) : [""];
    return folders.map((folder) => (0, node_path_1.resolve)(folder, name)).find((path) => {
        try {
            (0, node_fs_1.accessSync)(path, node_fs_1.constants.X_OK);
            return (0, node_fs_1.statSync)(path).isFile();
        }
        catch {
            return false;
        }
    });
}
async function freePorts() {
    const probes = [(0, node_net_1.createServer)(), (0, node_net_1.createServer)()];
    await Promise.all(probes.map((probe) => (0, node_events_1.once)(probe.listen(0, "127.0.0.1"), "listening")));
    const ports = probes.map((probe) => probe.address().port);
    await Promise.all(probes.map((probe) => (0, node_events_1.once)(probe.close(), "close")));
    return ports;
}
