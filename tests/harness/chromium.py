"""A real browser, for the tests of the web page and for scripts/make-pictures.py."""

from .runner import Skipped, need


def open_browser(width=1280, height=900):
    """A headless Chromium. Raises Skipped where there is none."""
    try:
        from selenium import webdriver
        from selenium.webdriver.chrome.service import Service
    except ImportError:
        raise Skipped("python3-selenium is not installed") from None
    need("chromium")
    options = webdriver.ChromeOptions()
    # Chromium's sandbox does not work for root or in most containers. The browser only opens pages of this test.
    for argument in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars",
                     f"--window-size={width},{height}"):
        options.add_argument(argument)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    return webdriver.Chrome(options=options, service=Service(need("chromedriver")))


def set_theme(browser, theme):
    """Lets the system want a light or a dark theme."""
    features = [{"name": "prefers-color-scheme", "value": theme}]
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": features})


def set_size(browser, width, height, scale=1):
    """Of the page itself, without the window around it."""
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                            {"width": width, "height": height, "deviceScaleFactor": scale, "mobile": False})
