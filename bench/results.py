"""Reads the JSON output of redlease_bench."""
import json
from pathlib import Path


class Results:
    def __init__(self, folder):
        """The folder has a file for each run of redlease_bench."""
        self.runs = []
        for path in sorted(Path(folder).glob("*.json")):
            benchmarks = json.loads(path.read_text("utf-8"))["benchmarks"]
            self.runs += [run for run in benchmarks if run["run_type"] == "iteration"]

    def values(self, benchmark, counter="items_per_second"):
        """The value of the counter in each round, in the order of the rounds."""
        found = [run.get(counter) for run in self.runs if run["name"].startswith(benchmark + "/")]
        if not found or None in found:
            raise SystemExit(f"{benchmark} has no result, so the page stays as it is")
        return found
