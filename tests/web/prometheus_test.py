"""A real Prometheus reads a running pool, with the rules and the dashboard of docs/monitoring."""
import json
import os
import re
import subprocess
import unittest
import urllib.parse

from running_pool import DIRECT, RunningPool, until

HERE = os.path.dirname(os.path.abspath(__file__))
DOCS = os.path.join(HERE, "..", "..", "docs", "monitoring")
RULES, DASHBOARD = os.path.join(DOCS, "alerts.yaml"), os.path.join(DOCS, "dashboard.json")
HOSTS = ["wh", "broken", "good", "spare"]


def text_of(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def queries():
    """Of the dashboard, with what Grafana puts in for its variables."""
    for panel in json.loads(text_of(DASHBOARD))["panels"]:
        for target in panel["targets"]:
            yield re.sub(r"\$__(rate_interval|range)", "1m", target["expr"])


class Prometheus(RunningPool):
    scenario = os.path.join(HERE, "prometheus_test.yaml")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        # The node exporters: nothing answers on port 1, so all hosts seem to be down.
        nodes = [{"targets": ["127.0.0.1:1"], "labels": {"instance": f"{host}:9100"}} for host in HOSTS]
        config = {"global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                  "rule_files": [os.path.abspath(RULES)],
                  "scrape_configs": [
                      {"job_name": "nemuri", "static_configs": [{"targets": [cls.address]}]},
                      {"job_name": "node", "static_configs": nodes}]}
        path = os.path.join(cls.folder.name, "prometheus")
        with open(path + ".yml", "w", encoding="utf-8") as out:
            json.dump(config, out)  # JSON is YAML
        with open(path + ".log", "w", encoding="utf-8") as log:
            server = subprocess.Popen(["prometheus", f"--config.file={path}.yml", f"--storage.tsdb.path={path}",
                                       "--web.listen-address=127.0.0.1:0"], stderr=log)
        cls.addClassCleanup(server.wait)
        cls.addClassCleanup(server.kill)
        cls.addClassCleanup(lambda: print(text_of(path + ".log")))
        ready = re.compile(r'^(?=.*Server is ready).*"Listening on" address=(\S+)', re.DOTALL)  # in either order
        cls.server = until(lambda: ready.search(text_of(path + ".log")), "Prometheus is ready").group(1)

    def get(self, path, **words):
        with DIRECT.open(f"http://{self.server}/api/v1/{path}?{urllib.parse.urlencode(words)}") as answer:
            return json.load(answer)["data"]

    def query(self, expression):
        return self.get("query", query=expression)["result"]

    def promtool(self, *words, **more):
        done = subprocess.run(["promtool", "check", *words], capture_output=True, text=True, check=False, **more)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_metrics_and_rules_are_as_prometheus_wants_them(self):
        self.promtool("metrics", input=self.metrics())
        self.promtool("rules", RULES)

    def test_each_kind_of_alert_fires_exactly_one_rule(self):
        kinds = re.findall(r"(?m)^\| `(\w+)` \|.*\|.*\|$", text_of(os.path.join(DOCS, "..", "alerts.md")))
        self.assertGreater(len(kinds), 20)
        fires = {"expr": 'count(ALERTS{alertstate="firing"})', "eval_time": "10m", "exp_samples": [{"labels": "{}", "value": 1}]}
        tests = [{"name": kind, "interval": "1m", "promql_expr_test": [fires],
                  "input_series": [{"series": f'nemuri_alert{{alert="{kind}",id="a",name="a"}}', "values": "1+0x15"}]}
                 for kind in kinds]
        path = os.path.join(self.folder.name, "rules_test.yml")
        with open(path, "w", encoding="utf-8") as out:
            json.dump({"rule_files": [os.path.abspath(RULES)], "tests": tests}, out)
        done = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_each_metric_that_is_asked_for_exists(self):
        known = re.findall(r"# TYPE (\w+)", self.metrics())
        asked = re.findall(r"nemuri_\w+", text_of(RULES) + text_of(DASHBOARD))
        self.assertGreater(len(asked), 10)
        self.assertLessEqual(set(asked), set(known))

    def test_each_query_of_the_dashboard_has_data(self):
        for expression in queries():
            until(lambda: self.query(expression), expression)

    def test_only_hosts_that_do_not_sleep_count_as_down(self):
        until(lambda: self.query('nemuri_host_state{host="good",state="awake"}'), "`good` is awake")
        until(lambda: self.named("HostDown") >= {"wh", "good"}, "these hosts seem to be down")
        self.assertNotIn("spare", self.named("HostDown"))

    def test_a_host_that_does_not_wake_raises_an_alert(self):
        until(lambda: self.named("NemuriHostFaulty") == {"broken"}, "the alert")
        for group in self.get("rules")["groups"]:
            self.assertEqual({rule["name"]: rule["lastError"] for rule in group["rules"] if "lastError" in rule}, {})

    def named(self, rule):
        """The hosts for which this rule holds."""
        labels = [alert["labels"] for alert in self.get("alerts")["alerts"] if alert["labels"]["alertname"] == rule]
        return {label.get("host", label.get("name")) for label in labels}


if __name__ == "__main__":
    unittest.main()
