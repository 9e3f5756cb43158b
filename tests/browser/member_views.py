"""The page while nodes join and leave."""

from harness import wait_until
from harness.cluster import Cluster

VOTELESS = """
    import("/protocol/lives.js").then(({Lives}) => {
      const lives = new Lives();
      lives.note({name: "node_joining", node: 4, at: 10, fields: {}});
      for (const [at, member] of [[20, "false"], [30, "true"], [40, "true"], [50, "false"]])
        lives.note({name: "configuration_committed", node: 4, at, fields: {member}});
      arguments[0](lives.voteless([4, 5]).map(({id, from, to}) => `${id}: ${from} ${to}`));
    });"""

# Reports a blocked node. The third fetch of the icon fails, and no pause takes time.
UNSTEADY = """
    const [realFetch, realTimeout] = [fetch, setTimeout];
    window.before = true;
    sessionStorage.fetches = 0;
    window.setTimeout = (work, pause) => realTimeout(work, pause === 500 ? 0 : pause);
    window.fetch = (url, options) =>
        url === "icon.svg" && ++sessionStorage.fetches === 3 ? Promise.reject(new Error()) : realFetch(url, options);
    dispatchEvent(Object.assign(new Event("securitypolicyviolation"),
                                {effectiveDirective: "connect-src", blockedURI: location.href}));"""


def the_page_reloads_only_on_a_steady_network(page, _):
    page.open()
    page.wait_for("Nodes", "h2")
    page.browser.execute_script(UNSTEADY)
    wait_until("it reloads", lambda: page.browser.execute_script("return !window.before"))
    assert page.browser.execute_script("return sessionStorage.fetches") == "9"


def the_page_loads_again_if_one_of_its_files_was_lost(page, _):
    for lost in "dom.js", "overview.css":
        page.load_without(lost, page.open)
        page.wait_for("Nodes", "h2")


def a_joining_node_shows_itself(page, _):
    with Cluster((1,)) as cluster:
        page = type(page)(page.browser, cluster)
        cluster.relist(1, 2, 3)
        cluster.start(2)
        wait_until("node 2 knows the leader", lambda: cluster.view(2).get("leader_id"))
        page.open(node=2)
        wait_until("all three", lambda: page.text(".nodes .state").split() == ["leads", "joining", "absent"])
        page.wait_for("Everything is all right", "h1")
        assert "Let it lead" not in page.text(".nodes")
        command = page.text(".verdict code")
        assert command == f"fila --server {cluster.address(2)} cluster add-member 2", command
        cluster.shell(command)
        page.wait_for("The number of voters is even", "h1")
        page.click("Protocol")
        for line in ("Node 2 is joining", "Node 1 sees node 2 joining", "Node 1 proposes to add node 2"):
            page.wait_for(line, ".story")
        page.click("Node 2 counts voters 1,2", ".story span")
        page.wait_for("Rule 20: Changing the voters", ".rule")
        cluster.fila("cluster", "remove-member", "2")
        page.wait_for("Node 1 proposes to remove node 2", ".story")
        page.click("Overview")
        page.wait_for("Node 2 is removed", ".verdict")
        page.browser.get("about:blank")


def the_past_keeps_who_had_no_vote(page, _):
    page.open("protocol")
    found = page.browser.execute_async_script(VOTELESS)
    assert found == ["4: -Infinity 30", "4: 50 Infinity", "5: -Infinity Infinity"], found


TESTS = (a_joining_node_shows_itself, the_past_keeps_who_had_no_vote, the_page_reloads_only_on_a_steady_network,
         the_page_loads_again_if_one_of_its_files_was_lost)
