"""Scenarios: where a producer's tasks go, and what it learns about them."""

import time
import uuid

from queues import Queue
from scenarios import scenario
from stage import wait_until


@scenario()
def a_duplicate_says_what_became_of_the_first_task(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(leased="x", done="x", dead="x")
    leases = {lease["task_id"]: [lease] for lease in queue.lease_all()}
    queue.call("/tasks:ack", {"leases": leases["done"]})
    queue.call("/tasks:nack", {"leases": leases["dead"], "reject": True})
    queue.add(delayed="x")
    queue.call("/tasks:nack", {"leases": queue.lease_all(), "delay": "3600s"})
    queue.add(ready="x", cancelled="x")
    queue.cancel("cancelled")
    for state in "ready", "leased", "delayed", "done", "dead", "cancelled", "new":
        receipt = client.enqueue(queue.node.address, queue.name, "x", task_id=state)
        assert receipt == (state, "new" if state in ("dead", "cancelled") else state), receipt
    assert (queue.count("ready"), queue.count("dead")) == (4, 0)


@scenario()
def ids_sort_by_time(stage, client):
    address, began = stage.shared_node.address, time.time()
    receipts = [client.enqueue(address, stage.queue, "x"), *client.batch(address, stage.queue, ["x"] * 200)]
    ids = [uuid.UUID(receipt.task_id) for receipt in receipts]
    assert len(set(ids)) == 201 and {one.version for one in ids} == {7}, ids[:3]
    times = [(one.int >> 80) / 1000 for one in ids]
    assert times == sorted(times) and began - 1 <= times[0] and times[-1] <= time.time() + 1, (began, times)


@scenario()
def the_given_address_leads_elsewhere_while_the_old_cluster_runs(stage, client):
    follower = stage.three_nodes()[0]
    tunnel = stage.link(target=follower.address)
    producer = client.producer(tunnel.address, stage.queue)
    assert Queue(follower, stage.queue).state(producer.add("x").task_id) == "READY"
    tunnel.lead_to(stage.shared_node.address)
    new = Queue(stage.shared_node, stage.queue)
    wait_until("tasks go to the new cluster", lambda: new.state(producer.add("x").task_id))
