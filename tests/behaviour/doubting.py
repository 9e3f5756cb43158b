"""Scenarios: the given addresses disagree, and a client believes the right ones."""

import threading
from typing import Any

from clients import Library
from fronts import Front, servers, three
from scenarios import scenario
from stage import Stage, free_address, wait_until

# What node 1 says after an operator's mistake. The real cluster is "real", and its last change has index 7 or 0.
STRAYS: dict[str, tuple[int, dict[str, Any]]] = {
    "reinstalled": (0, {"cluster": "own"}),
    "restored": (0, {"cluster": "own", "restored": True}),
    "old_image": (7, {"cluster": "real", "epoch": "9.1"}),
    "set_aside": (7, {"cluster": "real", "epoch": "9.1", "configuration_index": 8, "set_aside": True}),
}


def go_astray(stage: Stage, kind: str) -> tuple[Front, Front, Front]:
    """Node 1 leads alone, and node 3 leads the real cluster."""
    stray, follower, leader, voters = three(stage)
    index, fields = STRAYS[kind]
    stray.says(voters={1: stray.address}, leader=1, **fields)
    for front in follower, leader:
        front.says("real", voters, 3, configuration_index=index)
    return stray, follower, leader


# Heavy, because a starved client would not get the second answer within its short wait.
@scenario(heavy=True)
def a_stray_node_that_answers_first_gets_no_task(stage: Stage, client: Library) -> None:
    for kind in STRAYS:
        stray, follower, leader = go_astray(stage, kind)
        follower.awake = leader.awake = stray.has_answered
        client.enqueue(servers([stray, follower, leader]), stage.queue, "echo")
        assert not stray.calls, kind


@scenario(heavy=True)
def old_images_of_removed_voters_get_no_task(stage: Stage, client: Library) -> None:
    last, follower, leader, voters = three(stage)
    last.says("real", {1: last.address}, 1, configuration_index=7)
    for image in follower, leader:
        image.says("real", voters, 3, epoch="9.3").awake = last.has_answered
        image.status.members[0].reachable = False  # nodes with different histories refuse each other's links
    client.enqueue(servers([last, follower, leader]), stage.queue, "echo")
    assert not follower.calls and not leader.calls


@scenario(heavy=True)
def a_voter_without_a_leader_outranks_its_reinstalled_peer(stage: Stage, client: Library) -> None:
    stray, voter, _, voters = three(stage)
    voters[3] = free_address()
    stray.says("own", {1: stray.address}, 1)
    voter.says("real", voters, 0).awake = stray.has_answered
    producer = client.producer(",".join(voters.values()), stage.queue)
    producer.process.send(["echo"])
    wait_until("the client keeps asking", lambda: voter.visits > 8 or stray.calls)
    voter.says("real", voters, 2)
    producer.add_last([])
    assert voter.calls and not stray.calls


@scenario(reinstalled=("reinstalled",), old_image=("old_image",))
def a_late_answer_corrects_the_choice(stage: Stage, client: Library, kind: str) -> None:
    def avoids_the_stray_node() -> bool:
        producer.add("echo")
        return bool(follower.calls or leader.calls)

    stray, follower, leader = go_astray(stage, kind)
    follower.awake = leader.awake = threading.Event()
    producer = client.producer(servers([follower, stray, leader]), stage.queue)
    producer.add("echo")
    assert stray.calls, "silent addresses must not hold the client up"
    leader.awake.set()
    wait_until("the client uses the real cluster", avoids_the_stray_node)


@scenario()
def a_running_client_leaves_a_leader_that_is_reinstalled(stage: Stage, client: Library) -> None:
    first, follower, leader, voters = three(stage)
    link = stage.link(target=first.address)
    voters[1] = link.address
    for front in first, follower, leader:
        front.says("real", voters, 1)
    producer = client.producer(servers([link, follower, leader]), stage.queue)
    wait_until("the client uses the leader", lambda: producer.add("echo") and first.calls)
    stray = Front(stage, 1).says("own", {1: link.address}, 1)
    for front in follower, leader:
        front.says("real", voters, 3, epoch="2.3")
    link.lead_to(stray.address)
    for _ in range(3):
        producer.add("echo")
    assert not stray.calls


@scenario()
def a_restored_cluster_outranks_a_survivor_without_a_leader(stage: Stage, client: Library) -> None:
    survivor, follower, leader, voters = three(stage)
    links = [stage.link(target=front.address) for front in (survivor, follower, leader)]
    voters = {node: link.address for node, link in zip(voters, links)}
    for front in survivor, follower, leader:
        front.says("old", voters, 3, epoch="9.3", configuration_index=7)
    running = client.producer(servers(links), stage.queue)
    running.add("echo")
    survivor.says("old", voters, 0, epoch="9.3", configuration_index=7)
    restored = [Front(stage, node).says("restored", voters, 3) for node in (2, 3)]
    for link, front in zip(links, [survivor, *restored]):
        link.lead_to(front.address)
    for producer in running, client.producer(servers(links), stage.queue):
        producer.add("echo")
    assert any(front.calls for front in restored)


@scenario(same_members=(0,), changed_members=(7,))
def a_restored_single_node_outranks_a_survivor_without_a_leader(stage: Stage, client: Library, index: int) -> None:
    first, _, survivor, voters = three(stage)
    link = stage.link(target=first.address)
    voters |= {1: link.address, 2: free_address()}
    for front in first, survivor:
        front.says("old", voters, 1, configuration_index=index)
    running = client.producer(servers([survivor, link]), stage.queue)
    wait_until("the client uses the leader", lambda: running.add("echo") and first.calls)
    survivor.says("old", voters, 0, configuration_index=index)
    restored = Front(stage, 1).says("new", {1: link.address}, 1, restored=True)
    link.lead_to(restored.address)
    for producer in running, client.producer(servers([survivor, link]), stage.queue):
        producer.add("echo")
    assert restored.calls


@scenario(first_restore=(False,), second_restore=(True,))
def a_client_leaves_a_restored_node_only_for_a_cluster_that_serves(stage: Stage, client: Library, again: bool) -> None:
    restored, _, old, voters = three(stage)
    link = stage.link(target=restored.address)
    voters |= {1: link.address, 2: free_address()}
    restored.says("new", {1: link.address}, 1, restored=True)
    old.says("old", voters, 0, restored=again)
    producer = client.producer(servers([old, link]), stage.queue)
    producer.add("echo")
    link.interrupt(0.3)
    producer.add("echo")
    assert not old.calls
    old.says("old", voters, 3, restored=again)
    wait_until("the client uses the cluster", lambda: producer.add("echo") and old.calls)


@scenario(heavy=True)
def a_running_client_waits_for_an_election_although_a_voter_has_restored_alone(stage: Stage, client: Library) -> None:
    first, follower, leader, voters = three(stage)
    link = stage.link(target=first.address)
    voters[1] = link.address
    for front in first, follower, leader:
        front.says("real", voters, 1)
    producer = client.producer(servers([link, follower, leader]), stage.queue)
    wait_until("the client uses the leader", lambda: producer.add("echo") and first.calls)
    stray = Front(stage, 1).says("own", {1: link.address}, 1, restored=True)
    for front in follower, leader:
        front.says("real", voters, 0)
    link.lead_to(stray.address)
    producer.process.send(["echo"])
    wait_until("the client has heard of the restore", stray.has_answered.is_set)
    before = leader.visits
    wait_until("it asks its voters again", lambda: leader.visits > before + 1 or stray.calls)
    for front in follower, leader:
        front.says("real", voters, 3, epoch="2.3")
    producer.add_last([])
    assert not stray.calls
