"""Runs commands in parallel. It prints a line for each, and the output of one that fails."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from enum import Enum, auto

REPEATED_CHARACTERS = 1_500


class Priority(Enum):
    NORMAL = auto()
    # For work that does not depend on real time. It gets only idle processor time, so it causes no election.
    IDLE = auto()
    # For a job that checks latencies. It runs when the normal jobs have ended.
    ALONE = auto()


@dataclass
class Job:
    name: str
    command: list[str]
    priority: Priority = Priority.NORMAL
    folder: str = "."
    environment: dict[str, str] = field(default_factory=dict)
    # Whether the output is printed after a success too.
    is_verbose: bool = False


class Pool:
    def __init__(self, jobs: list[Job]) -> None:
        self._jobs = jobs
        self._lock = threading.Lock()
        self._ended = 0
        self._passed_tests = 0
        # The end of each one's output, by name.
        self._failed_jobs: dict[str, str] = {}

    def run(self, workers: int) -> bool:
        """Starts the jobs in their order, and returns whether all passed."""
        normal, idle = ThreadPoolExecutor(workers), ThreadPoolExecutor(workers)
        try:
            idle_results = idle.map(self._run_job, self._with_priority(Priority.IDLE))
            list(normal.map(self._run_job, self._with_priority(Priority.NORMAL)))
            for job in self._with_priority(Priority.ALONE):
                self._run_job(job)
            list(idle_results)
        finally:
            # Ctrl-C also reaches the running jobs, and the waiting ones must not start.
            for executor in normal, idle:
                executor.shutdown(wait=False, cancel_futures=True)
        # A long log is often cut in its middle.
        for name, ending in self._failed_jobs.items():
            print(f"FAILED: {name}\n{ending}")
        print(f"{self._passed_tests} passed, {len(self._failed_jobs)} failed")
        return not self._failed_jobs

    def _with_priority(self, priority: Priority) -> list[Job]:
        return [job for job in self._jobs if job.priority is priority]

    def _run_job(self, job: Job) -> None:
        prefix = []
        if job.priority is Priority.IDLE:
            prefix = ["chrt", "--idle", "0"] if shutil.which("chrt") else ["nice", "-n", "19"]
        started = time.monotonic()
        # Not a pipe, which a server that outlives its test would hold open.
        with tempfile.TemporaryFile() as log:
            process = subprocess.Popen(
                prefix + job.command,
                cwd=job.folder,
                env=os.environ | job.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            log.seek(0)
            output = log.read().decode(errors="replace")
        times = f"{time.monotonic() - started:4.0f} s, processor {usage.ru_utime + usage.ru_stime:3.0f} s"
        verdict = "FAILED" if status else "ok"
        with self._lock:
            self._ended += 1
            self._passed_tests += sum(map(int, re.findall(r"^test result: \w+\. (\d+) passed", output, re.M)))
            print(f"[{self._ended:3}/{len(self._jobs)}] {verdict:6} {times}  {job.name}", flush=True)
            if status:
                self._failed_jobs[job.name] = output[-REPEATED_CHARACTERS:].rstrip()
            if status or job.is_verbose:
                print(output, flush=True)
