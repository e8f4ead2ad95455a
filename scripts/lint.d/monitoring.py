"""Checks deploy/monitoring with promtool: configuration, alert rules and their tests, dashboard queries.

monitoring.py PROMTOOL FOLDER, where FOLDER receives generated rules.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

MONITORING = Path("deploy/monitoring")


def rules_of_dashboard() -> str:
    """The dashboard's expressions as rules: promtool cannot read dashboards."""
    dashboard = json.loads((MONITORING / "dashboard.json").read_text())
    queries = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
    rules = [
        {"record": f"dashboard:{number}", "expr": text.replace("$__rate_interval", "5m")}
        for number, text in enumerate(queries)
    ]
    return json.dumps({"groups": [{"name": "dashboard", "rules": rules}]})


def main(promtool: str, folder: str) -> int:
    dashboard = Path(folder) / "dashboard-rules.yml"
    dashboard.write_text(rules_of_dashboard())
    checks = [
        # The configuration names files on other machines.
        ["check", "config", "--syntax-only", str(MONITORING / "prometheus.yml")],
        ["check", "rules", str(MONITORING / "alerts.yml"), str(dashboard)],
        ["test", "rules", str(MONITORING / "alerts-test.yml")],
    ]
    return max(subprocess.run([promtool, *check], check=False).returncode for check in checks)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
