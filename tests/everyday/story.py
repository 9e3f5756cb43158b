"""A day in the shop, scene by scene. A scene waits for conditions, and notes in the tally what only it can see."""

import math
import time

import tallies
from jobs import Job
from shop import CALLERS
from sites import ROUND_TRIP_SECONDS

BACKLOG = 120  # tasks in a queue
MAIL_DOWN_SECONDS = 5


def backlog(shop, tally):
    """Two queues have filled overnight, with equal work."""
    shop.add([shop.job(queue, kind, number, ms=30 + number % 21)
              for number in range(BACKLOG) for queue, kind in (("photos", "resize"), ("reports", "report"))])
    shop.start_worker()
    shop.wait("the worker has begun", shop.starts)
    with tally.timing("the backlog"):
        shop.drain()
    percent = sum(start.id.startswith("resize") for start in shop.starts()[30:130])  # after the first prefetch
    tally.note(tallies.SHARE if shop.client == "celery" else tallies.OWN_SHARE, max(percent, 100 - percent))


def mail_trouble(shop, _):
    """The mail server is down during the next scenes."""
    back = time.time() + MAIL_DOWN_SECONDS
    shop.add([shop.job("mail", "welcome", number, down_until=back) for number in range(3)])


def newsletter(shop, tally):
    """Urgent notices must overtake a newsletter. On Celery, both have a rate_limit."""
    shop.add([shop.job("news", "news", number, ms=50) for number in range(BACKLOG)])
    shop.wait("the newsletter is under way", lambda: len(shop.starts("news")) >= 25)
    shop.add([shop.job("news", "urgent", number, priority=9) for number in range(3)])
    before = len(shop.starts("news", "urgent"))
    shop.drain("news")
    later = shop.starts("news", "urgent")[before:]
    tally.note(tallies.PRIORITY, max((place for place, start in enumerate(later) if "urgent" in start.id), default=0))
    tally.note(tallies.JUMP, max(int(start.id[-3:]) - place for place, start in enumerate(shop.starts("news"))))


def albums(shop, _):
    """Each album adds its pictures to its own set. Neighbours share a picture, which is unfinished meanwhile."""
    if shop.client == "celery":  # it has no sets
        return
    sets, photos = [shop.name(f"album-{number}") for number in range(3)], f"queues/{shop.name('photos')}"
    shop.site.call(f"{photos}:pause", {"deliveries": True})
    for number, name in enumerate(sets):
        shop.open_set(name, shop.job("reports", "zip", number))
        pictures = [shop.job("photos", "picture", 2 * number + place, ms=10) for place in range(3)]
        shop.add([shop.job("orders", "album", number, next=pictures, next_set=name)])
        shop.drain("orders")
        shop.site.call(f"sets/{name}:close", {})
    shop.site.call(f"{photos}:resume", {"deliveries": True})


def sale(shop, tally):
    """All callers enqueue at the same moment. A call that leaves a whole round trip after the first has waited for an
    answer. A busy machine can delay a call too, but not in every burst, so the best burst counts."""
    held = []
    with tally.timing("the sale's enqueues"):
        for burst in range(12):
            jobs = [shop.job("orders", "sale", burst * CALLERS + caller) for caller in range(CALLERS)]
            shop.add(jobs)
            times = [shop.site.sent_at.get(job.id, math.inf) for job in jobs]
            held.append(sum(sent > min(times) + ROUND_TRIP_SECONDS for sent in times))
    tally.note(tallies.HELD, min(held))
    shop.drain()


def order(shop, number):
    """It books two entries, which must keep their order, and sends a receipt. Some of all these fail at first."""
    if number % 20 == 7:
        return shop.job("orders", "order", number, reject=True)
    group = "" if shop.client == "celery" else f"order-{number}"  # it has no groups
    entries = [shop.job("ledger", "debit", number, group=group, ms=5, fails=int(number % 10 == 3)),
               shop.job("ledger", "credit", number, group=group)]
    return shop.job("orders", "order", number, ms=number * 13 % 51, fails=2 * (number % 10 == 5),
                    next=[*entries, shop.job("mail", "receipt", number, ms=10)])


def deploy(shop, tally):
    """The worker is replaced while orders come in."""
    orders = [order(shop, number) for number in range(40)]
    shop.send(orders[:30])
    shop.wait("the orders are under way", lambda: len(shop.starts("order")) >= 8)
    with tally.timing("stopping the worker"):
        shop.stop_worker()
    with tally.timing("the orders after the deploy"):
        shop.start_worker()
        shop.send(orders[30:])
        shop.await_answers(orders)
        shop.drain()


def outage(shop, tally):
    """Two of three nodes are down. Clicks have short timeouts and give up, but orders must wait beside them."""
    def click(number, seconds):
        shop.add([Job(shop.name("clicks"), f"click-{number}", timeout=seconds)])

    cluster = shop.site.cluster
    for node in 2, 3:
        cluster.kill(node)
    shop.wait("the last node has noticed", lambda: not cluster.view(1).get("leader_id"))
    click(1, 5)  # outlasts the 4 s after which a node may send its callers away
    orders = [order(shop, number) for number in range(100, 100 + CALLERS - 2)]
    shop.send(orders)
    click(2, 1)
    click(3, 1)
    tally.note(tallies.CUT, {job.id for job in orders} & {words[0] for words in shop.said("retries", "failed")})
    with tally.timing("catching up after the outage"):
        for node in 2, 3:
            shop.site.restart(node)
        shop.await_answers(orders)
        shop.drain()


def play(shop):
    tally, before = tallies.Tally(), shop.site.counters()
    for scene in backlog, mail_trouble, newsletter, albums, sale, deploy:
        scene(shop, tally)
    tally.note_costs(shop, before)  # those of an outage depend on its length
    if shop.site.cluster:
        outage(shop, tally)
    shop.close()
    tally.note_tasks(shop)
    return tally
