"""A node's disk, which can be slow, hang or fill up."""

import errno
import os
import subprocess
from pathlib import Path

from .waiting import Failed

# Room for three log segments and the reserve.
SMALL_DISK_BYTES = 320 << 20
RESERVE_BYTES = 64 << 20
HANG = -1


class Disk:
    def __init__(self, directory: Path) -> None:
        directory.mkdir()
        self.directory = directory
        # Read by tests/e2e/support/faulty_disk.c.
        self.control = directory.with_suffix(".disk")

    def delay(self, sync_ms: int) -> None:
        """`HANG` blocks syncs and writes until the next call."""
        part = self.control.with_suffix(".part")
        part.write_text(f"{sync_ms} 0")
        part.replace(self.control)

    @property
    def has_delayed(self) -> bool:
        return Path(f"{self.control}.delayed").exists()

    def mount_command(self) -> list[str]:
        """A prefix that gives a command a small tmpfs, in a mount namespace that ends with the command."""
        script = f'mount -t tmpfs -o size={SMALL_DISK_BYTES} tmpfs "$0" && exec "$@"'
        user = ["--map-root-user"] if os.getuid() else []
        prefix = ["unshare", "--mount", *user, "sh", "-c", script, str(self.directory)]
        tried = subprocess.run([*prefix, "true"], check=False, capture_output=True, text=True)
        if tried.returncode:
            raise Failed(f"cannot mount a small disk: allow user namespaces, or run as root ({tried.stderr.strip()})")
        return prefix

    def fill(self, pid: int) -> Path:
        """Takes all free space on the tmpfs of that process, and returns the file to delete."""
        filler = Path(f"/proc/{pid}/root{self.directory}/filler")
        disk = os.statvfs(filler.parent)
        if disk.f_blocks * disk.f_frsize != SMALL_DISK_BYTES:
            raise Failed(f"{self.directory} is not a small disk, and must not be filled")
        with filler.open("ab", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(1 << 20))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
        return filler
