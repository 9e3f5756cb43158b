import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { accessSync, constants, mkdtempSync, rmSync, statSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { basename, delimiter, join, resolve } from "node:path";
import { after, cancel, now, sleep } from "./timers.js";
const PATIENCE = 120000;
const LIFELINE = "trap 'kill -9 $node $!; wait; command -p rm -rf -- \"$0\"; kill -9 -$$; exit 1' HUP INT TERM; " +
    "trap '' PIPE; read -r flags; exec 3<&0; \"$@\" $flags & node=$!; " +
    "{ read -r line <&3 && kill -9 $node || kill $$; } & " +
    "wait $node; code=$?; kill -9 $! 2>/dev/null; [ $code != 137 ] || kill -9 -$$; exit $code";
const DOCKER_RUN = "run --rm --interactive --pull=never --no-healthcheck --cap-drop=ALL --tmpfs=/tmp --entrypoint=sh " +
    "--publish=127.0.0.1::50051 --publish=127.0.0.1::8080 --env=FILA_PORT=50051 --env=FILA_HTTP_PORT=8080 " +
    "--env=FILA_HOST=0.0.0.0 --env=FILA_ALLOW_INSECURE_BIND=true --env=FILA_DATA_DIR=/tmp/data " +
    "--env=FILA_JSON_PORT=0 --env=FILA_MIN_FREE_DISK=0B";
const DOCKER_ADVICE = "Docker must be running, and have Fila's image, which is never pulled. Build it with " +
    "`docker compose build` in a clone of Fila, or set FILA_IMAGE to the name of yours";
export class Throwaway {
    constructor(program, words, env = process.env, folder = "") {
        this.folder = folder;
        this.runs = true;
        this.grpc = "";
        this.http = "";
        this.log = "";
        const child = this.child = spawn(program, words, { env, windowsHide: true, detached: process.platform !== "win32" });
        const note = (text) => this.log = (this.log + text).slice(-10000);
        for (const source of [child, child.stdin])
            source.on("error", () => undefined);
        for (const output of [child.stdout, child.stderr])
            output.on("data", note);
        this.ended = new Promise((done) => child.on("close", done)).then(() => this.runs = false);
        for (const handle of [child, child.stdin, child.stdout, child.stderr])
            handle.unref();
    }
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
        const [grpc, http] = await freePorts(), folder = mkdtempSync(join(tmpdir(), "fila-testing-"));
        const kept = Object.entries(process.env).filter(([name]) => !name.startsWith("FILA_"));
        const env = { ...Object.fromEntries(kept), FILA_JSON_PORT: "0", FILA_MIN_FREE_DISK: "0B" };
        const node = new Throwaway("/bin/sh", ["-c", LIFELINE, folder, filad, ...flags, "--data_dir", folder], env, folder);
        [node.grpc, node.http] = [`127.0.0.1:${grpc}`, `127.0.0.1:${http}`];
        node.child.stdin.write(`--port ${grpc} --http_port ${http}\n`);
        return node;
    }
    static async inDocker(docker, image, flags) {
        const name = `fila-test-${randomBytes(8).toString("hex")}`;
        const node = new Throwaway(docker, [...DOCKER_RUN.split(" "), "--name", name, "--", image, "-c", LIFELINE, "/tmp/data", "filad", ...flags]);
        const isPublished = await node.until(async () => {
            const listed = await new Promise((done) => execFile(docker, ["port", name], { windowsHide: true }, (_, text) => done(text)));
            [node.grpc, node.http] = [50051, 8080].map((port) => RegExp(`${port}/tcp -> (127.0.0.1:\\d+)`).exec(listed)?.[1] ?? "");
            return node.grpc && node.http;
        });
        if (!isPublished)
            throw new Error(`can't run the image ${image}. ${DOCKER_ADVICE}.\n${await node.end()}`);
        node.child.stdin.write(`--advertise ${node.grpc} --http_advertise ${node.http}\n`);
        return node;
    }
    async until(look) {
        for (const limit = now() + PATIENCE; this.runs && now() < limit; await sleep(20)) {
            const found = await look();
            if (found)
                return found;
        }
        return undefined;
    }
    async end() {
        const timer = after(PATIENCE, () => this.child.kill("SIGKILL"));
        this.child.stdin.write("\n\n");
        await this.ended;
        cancel(timer);
        if (this.folder)
            rmSync(this.folder, { recursive: true, force: true });
        return this.log.trim().split("\n").slice(-5).join("\n");
    }
}
function programCalled(name) {
    const folders = name === basename(name) ? (process.env.PATH ?? "").split(delimiter).filter(Boolean) : [""];
    return folders.map((folder) => resolve(folder, name)).find((path) => {
        try {
            accessSync(path, constants.X_OK);
            return statSync(path).isFile();
        }
        catch {
            return false;
        }
    });
}
async function freePorts() {
    const probes = [createServer(), createServer()];
    await Promise.all(probes.map((probe) => once(probe.listen(0, "127.0.0.1"), "listening")));
    const ports = probes.map((probe) => probe.address().port);
    await Promise.all(probes.map((probe) => once(probe.close(), "close")));
    return ports;
}
