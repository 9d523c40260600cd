"""A simulated pool under `nemuri run`, with its web server."""
import http.client
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "report"))
from browser import DESKTOP, Browser  # noqa: E402

NEMURI = os.environ["NEMURI"]
LIMIT = 90  # seconds: for a machine that is busy with other tests
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def until(condition, what, within=LIMIT):
    end = time.monotonic() + within
    while time.monotonic() < end:
        value = condition()
        if value:
            return value
        time.sleep(0.1)
    raise AssertionError(f"not within {within} s: {what}")


class RunningPool(unittest.TestCase):
    """The tests of a class share one pool."""
    scenario = None  # path of a scenario
    options = []  # of `nemuri run`

    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory(prefix="nm-")
        cls.addClassCleanup(cls.folder.cleanup)
        cls.log = os.path.join(cls.folder.name, "log")
        cls.state = os.path.join(cls.folder.name, "state")
        cls.addClassCleanup(cls.end)
        cls.start()

    @classmethod
    def start(cls):
        with open(cls.log, "w", encoding="utf-8") as log:
            cls.run_ = subprocess.Popen([NEMURI, "run", "--simulate", cls.scenario, *cls.options, "--state-dir", cls.state],
                                        stderr=log)
        cls.address = until(cls.said_address, "nemuri says where the page is")

    @classmethod
    def end(cls):
        cls.run_.kill()
        cls.run_.wait()
        # Redis outlives a killed controller. It writes into the folder until it has ended.
        pid = os.path.join(cls.folder.name, "state", "redis", "redis.pid")
        if os.path.exists(pid):
            subprocess.run(["pkill", "-F", pid], check=False)
        until(lambda: not os.path.exists(pid), "Redis ends")

    @classmethod
    def said_address(cls):
        with open(cls.log, encoding="utf-8") as log:
            found = re.search(r"live page is at http://([0-9.:]+)/", log.read())
        return found and found.group(1)

    def page(self, view="", size=DESKTOP, address=None):
        """A browser that has opened the live page."""
        browser = Browser()
        self.addCleanup(browser.close)
        browser.device(size)
        browser.open(f"http://{address or self.address}/{view}")
        return browser

    def pool(self):
        with DIRECT.open(f"http://{self.address}/pool", timeout=LIMIT) as answer:
            return json.load(answer)

    def metrics(self):
        with DIRECT.open(f"http://{self.address}/metrics", timeout=LIMIT) as answer:
            return answer.read().decode()

    def ask(self, path, method="GET", **headers):
        connection = http.client.HTTPConnection(self.address, timeout=LIMIT)
        self.addCleanup(connection.close)
        connection.request(method, path, headers={"Connection": "close", **headers})
        return connection.getresponse()
