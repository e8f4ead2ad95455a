"""People and programs whose access must survive a recovery: staff with a second factor, and roles in SQL."""

from __future__ import annotations

import secrets
import time
from urllib.parse import urlsplit

from microservices.postgres import psql

from ..totp import STEP_S, code_of
from ..world.mailbox import Mailbox
from ..world.site import Site, expect
from .business import HOST, create_event

ADDRESS = "staff@hall.example"
READABLE = """SELECT rolname || ' reads ' || c.oid::regclass FROM pg_roles r, pg_class c
    WHERE rolname IN ('grid_report', 'analyst', 'debezium') AND relkind IN ('r', 'p', 'v')
      AND has_schema_privilege(r.oid, relnamespace, 'USAGE') AND has_table_privilege(r.oid, c.oid, 'SELECT')"""


class Roles:
    def __init__(self, site: Site, mailbox: Mailbox) -> None:
        self._password, self._used_step = secrets.token_hex(16), 0
        site.call("accounts/code", "", who=ADDRESS)
        site.wait("a login code", lambda: bool(mailbox.login_codes(ADDRESS)))
        code = mailbox.login_codes(ADDRESS)[0]
        login = site.call("accounts/login", "", who=ADDRESS, code=code, new_password=self._password)
        app = site.post("account/totp/start", login["access_token"])
        self._totp_key = app["key"]
        site.call("account/totp/confirm", login["access_token"], enrolment=app["enrolment"], code=self._totp(site))
        self._event_id, host = create_event(site), site.token(HOST, "host")
        site.call("shows/edit", host, event_id=self._event_id, staff=[{"user": login["user"], "may": ["edit"]}])

        site.admin("space", "create", "notes", "--read=host", "--write=host")
        site.request("spaces/notes/entries/first", host, b"{}", "PUT")
        site.wait("the space's view", lambda: "grid_report reads spaces.notes" in self._readable(site))
        psql(site.sql, "CREATE ROLE analyst LOGIN PASSWORD :'password' IN ROLE grid_report", password=self._password)
        psql(site.sql, "CREATE ROLE debezium; GRANT SELECT ON changes TO debezium")
        self._readable_before = self._readable(site)

    def _readable(self, site: Site) -> set[str]:
        return {row[0] for row in psql(site.sql, READABLE)}

    def _totp(self, site: Site) -> str:
        """An unused code of the authenticator app. The grid accepts one step ahead."""
        site.wait("the app's next code", lambda: time.time() // STEP_S >= self._used_step)
        self._used_step = max(self._used_step + 1, int(time.time() // STEP_S))
        return code_of(self._totp_key, self._used_step)

    def check(self, site: Site) -> None:
        credentials = {"who": ADDRESS, "password": self._password}
        expect(site.rejects("accounts/login", "", **credentials), "the password alone logs in")
        login = site.call("accounts/login", "", second_factor=self._totp(site), **credentials)
        site.call("shows/edit", login["access_token"], event_id=self._event_id, name=f"Gala {self._used_step}")

        site.request("spaces/notes/entries/first", site.token(HOST, "host"))
        missing = self._readable_before - self._readable(site)
        expect(not missing, f"privileges are lost: {sorted(missing)}")
        url = urlsplit(site.sql)
        analyst = url._replace(netloc=f"analyst:{self._password}@{url.hostname}:{url.port}").geturl()
        expect(psql(analyst, "SELECT key FROM spaces.notes") == [["first"]], "the space's view lacks its entry")
        expect(psql(analyst, "SELECT * FROM report_sales_by_event"), "the analyst's report is empty")
