#!/usr/bin/python3
"""The impact that `squall run` shows, on its page in Chromium and in its summaries: run_page_test.py PROGRAM"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from chromium import browser
from selenium.webdriver.common.by import By
from selenium.webdriver.support.wait import WebDriverWait

PROGRAM = os.path.abspath(sys.argv.pop(1))
LOSSY = """title = "TITLE"
[cluster]
brokers = 3
controllers = 1
[[topic]]
name = "orders"
replication = 3
[[workload]]
produce = "orders"
acks = "1"
rate = "20/s"
[[workload]]
consume = "orders"
group = "GROUP"
[[fault]]
name = "isolation"
at = "5s"
partition = { from = "leader(orders/0)", to = "all.servers", for = "15s" }
[[fault]]
at = "25s"
pause = { node = "all.brokers", for = "3s" }
[run]
duration = "32s"
"""
FAILOVER = """title = "t"
topic = [{ name = "orders" }]
workload = [{ produce = "orders", rate = "20/s" }]
link = {}
fault = [{ at = "1s", pause_link = {} }, { at = "2s", fail_over = {} }]
run = { duration = "4s" }
"""
MARKUP = "</script><!--<script><img src=x onerror=document.title=1>&amp;@DATA@"
RECORD_CANVAS_TEXT = """window.drawn = [];
const fillText = CanvasRenderingContext2D.prototype.fillText;
CanvasRenderingContext2D.prototype.fillText = function (...all) { drawn.push(all[0]); fillText.apply(this, all); };"""


class RunPageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(browser())
        cls.browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": RECORD_CANVAS_TEXT})

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, *arguments):
        run = subprocess.run([PROGRAM, *arguments], cwd=self.folder, capture_output=True, text=True, timeout=120, check=False)
        self.assertIn(run.returncode, (0, 1), run.stdout + run.stderr)
        return run.stdout

    def load(self, page):
        self.browser.get((self.folder / page).as_uri())
        self.assertEqual(self.browser.get_log("browser"), [], "no script error and no blocked request")
        self.assertNotRegex(self.text("main"), r"undefined|NaN|Infinity|\[object")

    def show(self, scenario, *arguments):
        (self.folder / "s.toml").write_text(scenario)
        run = json.loads(self.squall("run", "s.toml", "--page", "run.html", "--json", *arguments))
        self.load(run["page"])
        return run

    def all(self, selector):
        return self.browser.find_elements(By.CSS_SELECTOR, selector)

    def text(self, selector):
        return self.all(selector)[0].get_attribute("textContent")

    def test_application_output_stays_text_beside_requests_and_faults(self):
        command = ["sh", "-c", 'echo "$0"; echo x | kcat -P -t t -b $BOOTSTRAP_SERVERS', MARKUP]
        self.show(f'title = "t"\ntopic = [{{ name = "t" }}]\napplication = [{{ name = "job", command = {json.dumps(command)} }}]\n'
                  'fault = [{ name = "rejection", at = "launch", request_error = {} }]\n')
        for part in (MARKUP, "Produce to broker 1", "rejection: "):
            self.assertIn(part, self.text("#program-log tbody"))
        self.assertEqual(self.all("img"), [])
        self.all("#program-log input")[0].send_keys("onerror")
        self.assertNotIn("Produce to broker 1", self.text("#program-log tbody"))

    def test_server_programs_name_faults_that_never_fired(self):
        self.show('title = "t"\ntopic = [{ name = "t" }]\nworkload = [{ produce = "t", rate = "5/s" }]\nrun = { duration = "1s" }\n'
                  'fault = [{ name = "idle", on = { log = "no such line" }, crash = {} }]\n', "--target", "squall-sim")
        self.assertIn("never fired: idle: its trigger did not fire", self.text("#server-programs"))

    def test_a_real_run_names_its_target_and_offers_no_replay(self):
        self.show('title = "t"\ntopic = [{ name = "t" }]\nworkload = [{ produce = "t" }]\nrun = { duration = "1s" }\n', "--target", "squall")
        self.assertIn("real processes (squall), so it cannot be replayed", self.text("#replay"))
        self.assertEqual(self.all("a[download]"), [])
        self.assertIn("Under-replicated0 s", self.text("#cluster-figures"))
        self.assertIn("Peak disk loadn/anot measured", self.text("#cluster-figures"))

    def test_outages_of_a_wide_topic_share_one_lane(self):
        self.show('title = "t"\ntopic = [{ name = "t", partitions = 40 }]\nworkload = [{ produce = "t", rate = "20/s" }, { consume = "t" }]\n'
                  'fault = [{ at = "2s", pause = { for = "2s" } }]\nrun = { duration = "5s" }\n')
        self.assertEqual(len(self.all(".lane-read")), 1)
        self.assertIn("40 partitions", self.text(".lane-read"))
        self.assertEqual(len(self.all("#resources tbody tr")), 1)

    def test_a_served_run_lists_a_finding_that_does_not_fail_it(self):
        (self.folder / "s.toml").write_text('title = "t"\ntopic = [{ name = "t" }]\nfault = [{ at = "0s", response_drop = { api = "Produce" } }]\n'
                                            'expect = { allow_findings = ["retry_duplicates"] }\n')
        self.squall("serve", "s.toml", "--page", "run.html", "--", "sh", "-c", 'echo order | kcat -P -b "$BOOTSTRAP_SERVERS" -t t -E')
        self.load("run.html")
        self.assertEqual(self.text("#verdict strong"), "Passed")
        self.assertRegex(self.text("#application"), "retry_duplicates.*enable.idempotence=true")

    def test_a_permitted_loss_is_stated_explained_and_drawn(self):
        run = self.show(LOSSY)
        impact = run["impact"]
        self.assertEqual(self.text("#verdict strong"), f"Passed, with {impact['records_lost']:,} acknowledged records lost")
        for table in ("losses", "outages", "errors", "partitions", "brokers", "consumers", "members", "rebalances", "waived"):
            self.assertEqual(len(self.all(f"#{table} tbody tr")), len(impact[table]), table)
        self.assertIn("{first_offset}..{last_offset}".format(**impact["losses"][0]), self.text("#losses"))
        for step in run["explanations"][0]["steps"]:
            self.assertIn(step["text"], self.text("#explanations"))
        self.assertIn("isolation", self.text(".lane-fault"))
        self.assertIn("orders/0 writes", self.text(".lane-write"))
        bar, track = (self.all(f".lane-fault {part}")[0].rect["width"] for part in (".interval", ".track"))
        self.assertAlmostEqual(bar / track * run["virtual_s"], 15, delta=0.2)
        self.assertEqual(len(self.all("canvas")), len({series["name"] for series in run["series"]}))
        plotted = self.browser.execute_script("return Chart.getChart(document.querySelector('canvas')).data.datasets[0].data.map(point => point.y)")
        acknowledged = next(series["points"] for series in run["series"] if series["name"] == "acknowledged")
        self.assertEqual(plotted[:len(acknowledged)], acknowledged)
        self.assertIn("isolation", self.browser.execute_script("return drawn"))

    def test_a_failover_reports_its_own_loss_apart_from_the_source(self):
        lost = self.show(FAILOVER.replace('{ at = "2s", fail', '{ at = "2s", lose_region = {} }, { at = "3s", fail'))["impact"]["link"]["records_lost"]
        self.assertRegex(self.text("#verdict strong"),
                         rf"^Passed, with {lost} committed records lost by the failover and \d+ failed sends at the source$")
        self.assertIn("set failover_lost_max = 0", self.text("#verdict"))
        self.assertNotIn("set lost_max", self.text("#verdict"))
        self.assertIn("Time to recover", self.text("#link-figures"))
        self.assertNotIn("outage", self.text("#link-figures"))
        for part in ("main", "#timeline", "#charts", "#impact"):
            self.assertIn("describe the source cluster", self.text(f"{part} > .source-note"))
        (self.folder / "s.toml").write_text(FAILOVER)  # the source loses nothing
        self.assertRegex(self.squall("run", "s.toml", "--brief"), r"(?s)passed, with permitted loss: the failover lost [1-9].*below describe the source")
        self.assertRegex(self.squall("run", "s.toml", "--seeds", "1..2"), r"the failovers lost [1-9].*longest recovery.*at the source: 0 of")
        lost = json.loads(self.squall("run", "s.toml", "--json"))["impact"]["link"]["records_lost"]
        self.assertIn(f"the failovers lost {lost} committed records", self.squall("sweep", "s.toml", "--seeds", "1..1"))

    def test_markup_stays_text_and_the_downloaded_bundle_replays(self):
        hostile = LOSSY.replace("TITLE", MARKUP + r"\n\u202e").replace("GROUP", MARKUP).replace("isolation", MARKUP)
        self.show(hostile, "--seed", str(2**64 - 1))
        self.assertEqual(self.browser.title, MARKUP + r"\n\u202e - Squall")
        self.assertEqual(self.all("img"), [])
        for selector in ("h1", "#consumers", ".lane-fault"):
            self.assertIn(MARKUP, self.text(selector))
        (self.folder / "s.toml").unlink()
        self.browser.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(self.folder)})
        self.all("a[download]")[0].click()
        _, command, file = self.text("#commands").split()
        WebDriverWait(self.browser, 60).until(lambda _: (self.folder / file).exists() and (self.folder / file).stat().st_size)
        self.assertTrue(self.squall(command, file, "--page", "again.html").endswith("page: again.html\n"))
        self.load("again.html")
        self.assertIn("trace hash matches", self.text("#verdict"))

    def test_every_other_verdict_has_a_page(self):
        self.show(LOSSY + "[expect]\nlost_max = 0\n")
        self.assertRegex(self.text("#verdict strong"), "^Failed lost_max, with .* lost$")
        self.assertIn("squall shrink", self.text("#commands"))
        self.show(LOSSY + "[expect]\nacked_min = 1000000\n")
        self.assertIn("Inconclusive", self.text("#verdict strong"))
        self.show(LOSSY, "--until", "0s")
        self.assertRegex(self.text("#verdict"), "^Stopped.*lower bounds")

    def test_terminal_summaries_state_loss_and_outage(self):
        (self.folder / "s.toml").write_text(LOSSY)
        runs = [json.loads(line) for line in self.squall("run", "s.toml", "--seeds", "1..2", "--json").splitlines()]
        lost, acked = (sum(run["impact"][key] for run in runs) for key in ("records_lost", "records_acked"))
        worst = max(runs, key=lambda run: run["impact"]["outage_s"])
        self.assertRegex(self.squall("run", "s.toml", "--seeds", "1..2"),
                         rf"\A(known differences: .*\n)?.*{lost} of {acked} acknowledged records lost.*write outage {int(worst['impact']['outage_s'])}\S* \(seed {worst['seed']}\).*\n\Z")
        brief = self.squall("run", "s.toml", "--brief")
        self.assertIn(runs[0]["impact"]["summary"], brief)
        self.assertLess(len(brief), len(self.squall("run", "s.toml", "--details")))

    def test_the_comparison_page_names_its_settings_and_shows_no_p99_of_few_seeds(self):
        self.squall("compare", "--faults", "broker-loss", "--partitions", "3", "--equal-timeouts", "4s", "--page", "compare.html")
        self.load("compare.html")
        self.assertRegex(self.text("#setup"), r"(?s)nvme-10g.*broker.session.timeout.ms=4000.*zookeeper.session.timeout.ms=4000")
        self.assertNotRegex(self.text("main"), "p99|99 %")


if __name__ == "__main__":
    unittest.main()
