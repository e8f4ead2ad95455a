"""A mail server that keeps its emails."""

from __future__ import annotations

import re

from performance.mail_sink import MailSink


class Mailbox(MailSink):
    def __init__(self) -> None:
        super().__init__()
        self.messages: list[str] = []

    def receive(self, message: bytes) -> None:
        # Joins the lines that quoted-printable has split.
        self.messages.append(message.decode(errors="replace").replace("=\r\n", "").replace("=3D", "="))

    def search(self, address: str, pattern: str) -> list[str]:
        """The matches in the emails to this address, oldest first."""
        recipient = re.compile(rf"^To: .*\b{re.escape(address)}", re.MULTILINE)
        return re.findall(pattern, "".join(one for one in self.messages if recipient.search(one)))

    def login_codes(self, address: str) -> list[str]:
        return self.search(address, r"Subject: (.+) is your login code")
