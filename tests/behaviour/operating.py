"""Scenarios: `fila` stays safe for an operator who has made a mistake."""

import json
import shutil
from typing import Any

import grpc

import clients
from clients import Library
from doubting import STRAYS, go_astray
from fronts import Front, cluster_pb2, servers
from harness.cluster import Cluster
from scenarios import scenario
from stage import Stage

ONLY_FILA = {clients.LIBRARIES: "it is about commands of `fila`"}


def run(stage: Stage, addresses: str, *words: object) -> tuple[int, str]:
    """The exit code, and stdout followed by stderr."""
    process = stage.start("fila", [stage.programs / "fila", "--server", addresses, *words])
    return process.finish(), process.output() + process.log()


@scenario(without=ONLY_FILA, heavy=True)
def commands_pass_over_a_stray_node(stage: Stage, _: Library) -> None:
    for kind in STRAYS:
        stray, follower, leader = go_astray(stage, kind)
        addresses = servers([stray, follower, leader])
        assert "leader node 3" in run(stage, addresses, "status")[1], kind
        assert f"{stray.address} live, not ready" in run(stage, addresses, "health")[1], kind
        code, said = run(stage, addresses, "cluster", "can-stop", "--node", 2, "--wait", "0s")
        serves = kind != "set_aside"
        assert code == 1 and ("both serve" if serves else "1 of 3 nodes would go on") in said, said
        code, said = run(stage, addresses, "--direct", "queue", "list")
        assert code == 0, said
        code, said = run(stage, addresses, "cluster", "snapshot", "/dev/null")
        assert (code, "both serve" in said) == (int(serves), serves), (kind, said)
        code, said = run(stage, addresses, "cluster", "snapshot", "--local", "/dev/null")
        assert code == 1 and "Name the node to save" in said, (kind, said)
        assert not stray.calls, (kind, stray.calls)


@scenario(without=ONLY_FILA)
def all_attempts_of_a_member_change_name_the_same_voters(stage: Stage, _: Library) -> None:
    def replace_member(request: bytes, call: Any) -> bytes:
        seen.append(cluster_pb2.ReplaceMemberRequest.FromString(request).seen_configuration_index)
        node.says("real", {1: node.address}, 1, configuration_index=9)
        if len(seen) == 1:
            call.abort(grpc.StatusCode.UNAVAILABLE, "the answer is lost")
        return b""

    seen: list[int] = []
    node = Front(stage, 1)
    node.says("real", {1: node.address}, 1, configuration_index=7).answers["ReplaceMember"] = replace_member
    assert run(stage, node.address, "cluster", "replace-member", "--node", 1)[0] == 0
    assert seen == [7, 7], seen


@scenario(without=ONLY_FILA)
def a_backup_is_never_replaced_by_a_useless_one(stage: Stage, _: Library) -> None:
    def save(*words: object) -> tuple[int, str]:
        return run(stage, nodes.address(1), "--json", "cluster", "snapshot", *words, backup)

    def refuses(why: str, *words: object) -> None:
        code, said = save(*words)
        assert code == 1 and why in said and backup.read_bytes() == good, said

    def start_empty(*flags: object, peers: tuple[int, ...] = (1,)) -> None:
        nodes.kill(1)
        shutil.rmtree(data)
        nodes.start(1, *flags, peers=peers)
        nodes.view(1)

    nodes = stage.enter_context(Cluster((1,), programs=stage.programs))
    backup, data, image = stage.folder / "backup", nodes.folder / "1", stage.folder / "image"
    nodes.fila("enqueue", "first")
    nodes.stop(1)
    shutil.copytree(data, image)
    nodes.start_all()
    for _night in range(2):
        for _task in range(3):
            nodes.fila("enqueue", "later")
        assert save()[0] == 0
    good = backup.read_bytes()
    refuses("is older", "--data-dir", image)

    nodes.set_ids(1, 2, 3)
    start_empty(peers=(1, 2, 3))
    refuses("no log", "--local")
    nodes.stop(1)
    refuses("", "--data-dir", data)
    assert not list(stage.folder.glob("backup.*"))

    start_empty()
    nodes.wait_ready(1)
    code, said = save()
    kept = stage.folder / "backup.kept-1"
    assert code == 0 and kept.read_bytes() == good, said
    assert json.loads(said.splitlines()[0])["kept"] == str(kept.resolve())

    start_empty("--restore", kept)
    nodes.wait_ready(1)
    for _night in range(2):
        assert save()[0] == 0
    assert sorted(stage.folder.glob("backup.*")) == [kept, stage.folder / "backup.kept-2"]  # one for each cluster
