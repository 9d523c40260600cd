"""A VM of a larger pool can be found and read, by keys and by touch."""
import os
import unittest

from running_pool import HERE, RunningPool, until
from browser import DESKTOP, ENTER, LEFT, PHONE, TAB


class LargePool(RunningPool):
    scenario = os.path.join(HERE, "large_pool_test.yaml")

    def setUp(self):
        until(lambda: all("cpu" in vm for vm in self.pool()["vms"] or [{}]), "the loads are known")

    def test_long_names_lose_only_what_they_share_and_a_switch_is_no_host(self):
        browser = self.page()
        names = until(lambda: browser.texts("#hosts h3"), "the hosts")
        self.assertEqual(names, [f"compute-{number}…" for number in range(30)])
        until(lambda: "with 30 W of switches" in browser.text(".tiles"), "the switch")
        self.assertIn("0 of 30", browser.text(".tiles"))
        cut_off = browser.run("""return [...document.querySelectorAll('#hosts *')]
            .filter(one => one.clientWidth && one.scrollWidth > one.clientWidth + 1).map(one => one.outerHTML)""")
        self.assertEqual(cut_off, [])

    def test_the_table_has_all_vms_and_sorts_them(self):
        browser = self.page("#/vms")
        until(lambda: browser.text(".pager") == "1 to 100 of 151 next", "the first page")
        self.assertEqual(browser.texts("tbody th")[:3], ["mail", "shop-production-0", "shop-production-1"])
        self.click(browser, "next")
        until(lambda: browser.texts("tbody th")[-1] == "shop-production-149", "the second page")
        self.click(browser, "Cores used")
        until(lambda: browser.texts("tbody tr")[0].startswith("mail"), "the busiest VM comes first")
        self.assertRegex(browser.texts("tbody tr")[0], r"running.* compute-7.rack.example.org [23]\.\d\d 8\.0")
        self.click(browser, "Cores used")
        until(lambda: "mail" not in browser.texts("tbody th"), "the order is reversed")
        self.assertEqual(browser.console(), [])

    def test_keys_find_a_vm_and_read_its_chart(self):
        browser = self.page()
        self.tab_to(browser, "#search")
        browser.keys("production-14")
        until(lambda: browser.text("h1") == "11 VMs and 0 hosts found", "the search")
        browser.keys("9" + ENTER)
        until(lambda: browser.text("h1") == "shop-production-149", "its view")
        until(lambda: browser.run("return document.querySelector('time-chart') !== null"), "its first load is recorded")
        self.tab_to(browser, "time-chart")
        browser.keys(LEFT)
        self.assertRegex(browser.text("#tip"), r"cores wanted 0\.0\d return threshold 0\.50")
        self.assertEqual(browser.console(), [])

    def test_a_finger_reads_a_vm(self):
        browser = self.page("#/vms", PHONE)
        until(lambda: browser.texts("tbody th"), "the table")
        browser.tap("tbody th a")
        until(lambda: "Memory 8.0 GiB" in browser.text(".tiles"), "its view")
        until(lambda: browser.run("return document.querySelector('time-chart') !== null"), "its first load is recorded")
        browser.tap("time-chart")
        until(lambda: "cores wanted" in browser.text("#tip") or "no figures" in browser.text("#tip"), "the values")

    def test_no_view_has_a_barrier(self):
        views = {"#/": "Hosts asleep", "#/vms": "Cores used", "#/hosts": "30 hosts", "#/vm/mail": "Where it could run",
                 "#/host/compute-0.rack.example.org": "Its admission tickets"}
        browser = self.page()
        for size, scheme in ((DESKTOP, "light"), (PHONE, "dark")):
            browser.device(size, scheme)
            for view, text in views.items():
                with self.subTest(view, size=size):
                    browser.run("location.hash = arguments[0]", view)
                    until(lambda: text in browser.text("#view"), text)
                    self.assertEqual(browser.barriers(), [])

    def click(self, browser, text):
        browser.run("[...document.links].find(link => link.textContent.startsWith(arguments[0])).click()", text)

    def tab_to(self, browser, selector):
        until(lambda: browser.keys(TAB) or browser.run("return document.activeElement.matches(arguments[0])", selector),
              f"the key Tab reaches {selector}")


if __name__ == "__main__":
    unittest.main()
