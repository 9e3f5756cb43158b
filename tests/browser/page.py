"""What the tests in a browser share."""

import contextlib
import pathlib
import re
import urllib.request

from harness import wait_until

# A killed node does not answer, and one with an auth file refuses a page without a token.
EXPECTED = re.compile(r"net::ERR_|status of 401")


def script(name):
    return pathlib.Path(__file__).with_name(name).read_text(encoding="utf-8")


def complaints(browser):
    """Unexpected errors in the browser's console."""
    return [entry["message"] for entry in browser.get_log("browser")
            if entry["level"] == "SEVERE" and not EXPECTED.search(entry["message"])]


class Page:
    """The page in the browser, by what people see."""

    def __init__(self, browser, cluster):
        self.browser, self.cluster = browser, cluster

    def restart(self, node):
        """Until a node has greeted its peers, it doesn't know their pages, and is as good as down for them."""
        def trusts(peer):
            request = urllib.request.Request(f"{url}/web/state", headers={"Origin": self.cluster.url(peer)})
            with contextlib.suppress(OSError), urllib.request.urlopen(request) as response:
                return response.headers["Access-Control-Allow-Origin"]

        url = self.cluster.url(node)
        self.cluster.start(node)
        wait_until("it trusts the other pages", lambda: all(trusts(peer) for peer in (1, 2, 3) if peer != node))
        # The browser logs the refusals of earlier requests before it has the answer to this one.
        self.browser.execute_async_script("fetch(arguments[0]).finally(arguments[1])", f"{url}/web/state")
        found = [text for text in complaints(self.browser) if not (f"'{url}/" in text and "by CORS policy" in text)]
        assert not found, f"in the browser's console: {found}"

    def load_without(self, file, load):
        """Calls `load` while that file gets lost. Returns once the page has fetched all its files by itself."""
        def failed_loads():
            return self.browser.execute_script("return sessionStorage['fila-failed-loads']")

        self.browser.execute_cdp_cmd("Network.enable", {})
        self.browser.execute_cdp_cmd("Network.setBlockedURLs", {"urls": [f"*/{file}"]})
        try:
            load()
            assert failed_loads() not in (None, "0")
        finally:
            self.browser.execute_cdp_cmd("Network.setBlockedURLs", {"urls": []})
            self.browser.execute_cdp_cmd("Network.disable", {})
        wait_until("it has all files", lambda: failed_loads() == "0")

    def open(self, route="", node=1):
        self.browser.get("about:blank")  # or the browser would only change the part after #
        # The page reads the node's own state, which can lag. After a consistent read, that has all earlier changes.
        self.cluster.fila("--direct", "--server", self.cluster.address(node), "queue", "list")
        self.browser.get(f"{self.cluster.url(node)}/#/{route}")

    def text(self, selector="body"):
        """Each look also checks the whole page, attributes included, for an object that was turned into text."""
        text, slip = self.browser.execute_script(r"""
            return [[...document.querySelectorAll(arguments[0])].map((found) => found.innerText).join("\n"),
                    document.documentElement.outerHTML.match(/.{0,60}\[object \w+\].{0,60}/)?.[0]];""", selector)
        assert not slip, f"the page shows an object: {slip}"
        return text

    def wait_for(self, text, selector="body"):
        wait_until(f"{text!r} in {selector}", lambda: text in self.text(selector))

    def click(self, word, selector="button, a"):
        """Clicks the first visible element that says exactly this."""
        script = """
            const found = [...document.querySelectorAll(arguments[1])].find(
              (one) => one.innerText.trim() === arguments[0] && one.checkVisibility() && !one.disabled);
            found?.click();
            return Boolean(found);"""
        wait_until(f"a {selector} that says {word!r}", lambda: self.browser.execute_script(script, word, selector))

    def drawn(self):
        """The texts that the next frame writes into the diagram."""
        return self.browser.execute_async_script("""
            const [context, texts] = [document.querySelector(".diagram").getContext("2d"), []];
            context.fillText = (text, ...place) => {
              texts.push(text);
              CanvasRenderingContext2D.prototype.fillText.call(context, text, ...place);
            };
            requestAnimationFrame(() => requestAnimationFrame(() => arguments[0](texts)));""")

    def wait_for_drawn(self, *patterns):
        def has_all(texts):
            return all(any(re.fullmatch(pattern, text) for text in texts) for pattern in patterns)
        wait_until(f"the diagram has {patterns}", lambda: has_all(self.drawn()))
