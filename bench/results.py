"""Reads the JSON output of redlease_bench."""
import json


class Results:
    def __init__(self, path):
        with open(path, encoding="utf-8") as file:
            self.runs = [run for run in json.load(file)["benchmarks"] if run["run_type"] == "iteration"]

    def values(self, benchmark, counter="items_per_second"):
        """The counter in each repetition."""
        found = [run.get(counter) for run in self.runs if run["name"].startswith(benchmark + "/")]
        if not found or None in found:
            raise SystemExit(f"{benchmark} has no result, so the page stays as it is")
        return found
