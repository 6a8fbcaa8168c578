"""Lets a real Prometheus scrape troubled_service, with the rules of docs/alerts.yml.

Every alert on Metrics must fire and name the right group, and every query of the dashboard must return a number. To save time, a rule
that says `for: 3m` is only pending for three seconds. Nothing else in the rules is changed.
"""
import argparse
import http.server
import json
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request

DOCS = pathlib.Path(__file__).resolve().parents[3] / "docs"
ALERT_OF_GROUP = {
    "report": "LeaseLostByDeadline",
    "order": "LeaseVanished",
    "scheduler": "LeaseLostByHang",
    "cleanup": "LeaseLostByHang",
    "backup": "LeaseLostByHang",
    "account": "LeaseHeldTooLong",
    "sweep": "LeaseHeldTooLong",
    "stock": "LeaseAcquiresFail",
    "import": "LeaseLastAcquiresFailed",
    "cart": "LeaseWaitsTimeOut",
    "export": "LeaseLastWaitsTimedOut",
    "upload": "LeaseWaitersStuck",
    "leader": "RenewalsComeLate",
    "payment": "LeaseOutcomesUnknown",
}
HEALTHY_GROUP = "invoice"
# What Grafana puts in for the dashboard's variables if "All" is selected.
VARIABLES = {"$job": ".*", "$instance": ".*", "$__rate_interval": "1m", "$__range": "1h"}


class Exporter(http.server.BaseHTTPRequestHandler):
    """Serves the metrics of the service's latest round."""

    text = ""

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(Exporter.text.encode())

    def log_message(self, *_):
        pass


class Prometheus:
    """A Prometheus server on a free port, which scrapes one target and evaluates the rules every second."""

    def __init__(self, folder, target_port, rules):
        (folder / "alerts.yml").write_text(rules)
        config = folder / "prometheus.yml"
        config.write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["alerts.yml"],
            "scrape_configs": [{"job_name": "shop", "static_configs": [{"targets": [f"127.0.0.1:{target_port}"]}]}],
        }))
        self.log = folder / "log"
        self.address = None
        command = ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={folder / 'data'}",
                   "--web.listen-address=127.0.0.1:0"]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(command, stderr=log)

    def wait_for_first_scrape(self):
        for _ in range(600):
            log = self.log.read_text()
            listening = re.search(r"address=(127\.0\.0\.1:[1-9]\d*)", log)
            if listening and "Server is ready" in log:
                self.address = listening.group(1)
                if self.query("redlease_leases_held"):
                    return
            time.sleep(0.2)
        sys.exit("Prometheus has scraped no metrics:\n" + self.log.read_text())

    def query(self, expression):
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        url = f"http://{self.address}/api/v1/query?query={urllib.parse.quote(expression)}"
        with without_proxy.open(url, timeout=60) as reply:
            return json.load(reply)["data"]["result"]


def run_round(service):
    print(file=service.stdin, flush=True)
    text = ""
    for line in service.stdout:
        if line == "\n":
            return text
        text += line
    sys.exit("The service has ended.")


def alert_names():
    """The alerts on Metrics. Those for jobs use the series of another exporter, and promtool tests them."""
    names = re.findall(r"- alert: (\w+)", (DOCS / "alerts.yml").read_text())
    return [name for name in names if not name.startswith("Job")]


def dashboard_queries(title=None, group=".*"):
    """The queries of all panels, or of the one with this title."""
    text = (DOCS / "grafana-dashboard.json").read_text().replace("$group", group)
    for variable, value in VARIABLES.items():
        text = text.replace(variable, value)
    panels = [panel for panel in json.loads(text)["panels"] if title in (None, panel["title"])]
    return [target["expr"] for panel in panels for target in panel["targets"]]


def find_problems(prometheus):
    problems = []
    without_group = [("", alert) for alert in alert_names() if alert not in ALERT_OF_GROUP.values()]
    for group, alert in [*ALERT_OF_GROUP.items(), *without_group]:
        if not prometheus.query(f'ALERTS{{alertname="{alert}", group="{group}", alertstate="firing"}}'):
            problems.append(f'The alert {alert} does not fire with group="{group}".')
    for alert in prometheus.query(f'ALERTS{{group="{HEALTHY_GROUP}"}}'):
        problems.append(f"An alert names the healthy group: {alert}")
    for query in dashboard_queries():
        if all(series["value"][1] == "NaN" for series in prometheus.query(query)):
            problems.append(f"This query returns no number: {query}")
    # Before the first scrape, "order" had one loss, "cleanup" had one stop request, and "archive" had a stop request and its loss.
    for group in ["order", "cleanup", "archive"]:
        losses = prometheus.query(dashboard_queries("Losses", group)[0])
        if [series["value"][1] for series in losses] != ["1"]:
            problems.append(f"The tile Losses does not show 1 for the group {group}: {losses}")
    return problems


def check(service, prometheus):
    Exporter.text = run_round(service)
    prometheus.wait_for_first_scrape()
    # The rule LeaseProcessStalls needs a pause of more than five seconds.
    service.send_signal(signal.SIGSTOP)
    try:
        time.sleep(8)
    finally:
        service.send_signal(signal.SIGCONT)

    deadline = time.monotonic() + 420
    while problems := find_problems(prometheus):
        if time.monotonic() > deadline:
            sys.exit("\n".join(problems))
        Exporter.text = run_round(service)
    print(f"{len(alert_names())} alerts fire, and {len(dashboard_queries())} queries return numbers.")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("service", help="the path of troubled_service")
    parser.add_argument("--unchanged", action="store_true", help="use the rules exactly as they are, which takes five minutes")
    arguments = parser.parse_args()
    rules = (DOCS / "alerts.yml").read_text()
    if not arguments.unchanged:
        rules = re.sub(r"(for: \d+)m", r"\1s", rules)

    exporter = http.server.HTTPServer(("127.0.0.1", 0), Exporter)
    threading.Thread(target=exporter.serve_forever, daemon=True).start()
    service = subprocess.Popen([arguments.service], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    # The end of this block closes the service's input, which ends the service and its server.
    with service, tempfile.TemporaryDirectory() as folder:
        prometheus = Prometheus(pathlib.Path(folder), exporter.server_port, rules)
        try:
            check(service, prometheus)
        finally:
            prometheus.process.kill()
            prometheus.process.wait()


main()
