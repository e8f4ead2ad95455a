"""The microservices under faults, including ones that other products have reported."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import ClassVar

from ..postgres import ReplicatedDatabase, program
from ..process_tree import frozen, kill
from ..sale import CheckFailed, Load, Sale, sell
from ..stack import Stack
from ..variants import WITHOUT_LOCKING, deployed
from ..waiting import TIMEOUT_S, wait_until
from .rules import SaleTest

IS_FULL = os.environ.get("TEST_FULL") == "1"
PURCHASES_PER_PHASE = 500 if IS_FULL else 50


class Faults(SaleTest):
    side: ClassVar[Stack]

    def setUp(self) -> None:
        self.side.settle()
        self.inventory, self.orders = self.side.databases["inventory"], self.side.databases["orders"]

    def key_of(self, event: str) -> int:
        return int(self.inventory.query("SELECT event FROM events WHERE event_id = :'id'", id=event)[0][0])

    @contextmanager
    def uncommitted(self, database: ReplicatedDatabase, sql: str) -> Iterator[None]:
        """Runs a statement, and commits it at the end of the block."""
        command = [program("psql"), "-Xq", f"--output={os.devnull}", database.address]
        with subprocess.Popen(command, stdin=subprocess.PIPE, env=self.side.environment, text=True) as session:
            print(f"BEGIN; {sql}; SET application_name = 'uncommitted';", file=session.stdin, flush=True)
            has_run = "SELECT 1 FROM pg_stat_activity WHERE application_name = 'uncommitted'"
            wait_until("the statement has run", lambda: database.query(has_run))
            yield
            session.communicate("COMMIT;", TIMEOUT_S)

    def await_purchases(self) -> None:
        def count() -> int:
            return int(self.orders.query("SELECT count(*) FROM orders WHERE state = 'completed'")[0][0])

        wait_until("the order database is up", lambda: count() >= 0)
        wanted = count() + PURCHASES_PER_PHASE
        wait_until("more purchases have completed", lambda: count() >= wanted)

    def test_a_sale_loses_nothing_when_servers_are_killed(self) -> None:
        pids = self.side.pids
        victims: list[Callable[[], list[int]]] = [lambda: [self.inventory.primary.pid, *pids("orders", "redis")]]
        if IS_FULL:
            victims += [
                lambda: [self.orders.primary.pid],
                lambda: pids("inventory", "seat-map"),
                # The seat map's subscriber is at the first edge.
                lambda: pids("edge")[1:],
                lambda: [self.inventory.standby.pid],
                lambda: pids("nats")[:1],
                # Consumers stopped pulling after a restart of their broker: nats-io/nats.node#590.
                lambda: pids("nats"),
                lambda: [self.inventory.primary.pid],
            ]

        def kill_in_turn(sale: Sale) -> None:
            for victim in victims:
                self.await_purchases()
                wait_until("both standbys are up", lambda: self.inventory.is_healthy() and self.orders.is_healthy())
                kill(victim())
            self.await_purchases()
            sale.stop()

        seats = 100_000 if IS_FULL else 20_000
        report = sell(self.side, Load(600, 500, seats=seats, connections=40, watches_seat_map=True), kill_in_turn)
        self.assertGreater(report["figures"]["retries"], 0)
        self.assertGreaterEqual(report["check"]["acknowledged"], 2 * PURCHASES_PER_PHASE)

    def test_the_check_fails_without_locking(self) -> None:
        def stop_at_a_double_sale(sale: Sale) -> None:
            doubles = """SELECT seat FROM orders, unnest(seats) seat WHERE event = :'event'
                         GROUP BY seat HAVING count(*) > 1"""
            key = str(self.key_of(sale.event))
            wait_until("a seat is sold twice", lambda: self.orders.query(doubles, event=key))
            sale.stop()

        with deployed(self.side, WITHOUT_LOCKING), self.assertRaises(CheckFailed) as failure:
            sell(self.side, Load(600, seats=20_000, connections=100, paying_percent=70), stop_at_a_double_sale)
        self.assertGreater(failure.exception.report["check"]["sold_twice"], 0)

    def test_a_locked_seat_is_neither_awaited_nor_reported_as_taken(self) -> None:
        event = self.event(2, 2)
        buyer = self.buyer(event)
        with self.uncommitted(self.inventory, f"SELECT lock_seats({self.key_of(event.id)}, '{{1001}}')"):
            self.assertEqual(buyer.hold(quantity=2)["seats"], ["A-2-1", "A-2-2"])
            buyer.send("hold_seats", quantity=2)
            buyer.send("hold_seats", seats=["A-1-1"])
            self.assertEqual([buyer.receive()["code"], buyer.receive()["code"]], ["overloaded"] * 2)
        self.assertEqual(buyer.hold(quantity=2)["seats"], ["A-1-1", "A-1-2"])

    def test_the_limit_counts_a_hold_that_is_still_committing(self) -> None:
        event = self.event(2, 2, max_seats_per_buyer=2)
        buyer = self.buyer(event)
        first = {"event": self.key_of(event.id), "buyer": buyer.user, "hold": buyer.user, "quantity": 2}
        batch = json.dumps([{**first, "seats_max": 2, "expires_ms": 2**50}])
        waiting = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'advisory'"
        with ThreadPoolExecutor(1) as pool, self.uncommitted(self.inventory, f"SELECT hold_or_release('{batch}')"):
            second = pool.submit(buyer.hold, quantity=2)
            wait_until("the second hold has arrived", lambda: second.done() or self.inventory.query(waiting))
        self.assertEqual(second.result()["code"], "too_many_seats")

    def test_an_outbox_row_that_commits_late_is_published_and_overwrites_nothing_newer(self) -> None:
        # A relay skipped rows that committed out of order: kamu-data/kamu-cli#1398.
        event = self.event(2)
        buyer, key = self.buyer(event), self.key_of(event.id)
        changes = f"set_seats({key}, '{{1001}}', 'h') || json_build_array({key}, 1002, 1, 'h')"
        with self.uncommitted(self.inventory, f"SELECT outbox_add('sale.seats', {changes})"):
            buyer.confirm(buyer.hold(seats=["A-1-2"]))
            event.await_states("as")
        event.await_states("hs")

    def test_a_claim_respects_its_limit_under_stale_statistics(self) -> None:
        # SKIP LOCKED in a subquery returned more rows than its LIMIT: saurabhnanda/odd-jobs#115.
        claimed = self.orders.query("""
            BEGIN;
            INSERT INTO outbox (subject, items) VALUES ('', '[]');
            ANALYZE outbox;
            INSERT INTO outbox (subject, items) SELECT '', '[]' FROM generate_series(1, 9);
            SET enable_material = off; SET enable_hashagg = off; SET enable_sort = off;
            SET enable_hashjoin = off; SET enable_mergejoin = off;
            SELECT json_array_length(outbox_claim(2, true));
            ROLLBACK;""")
        self.assertEqual(claimed, [["2"]])

    def test_a_commit_that_the_standby_lacks_is_not_acknowledged(self) -> None:
        # A cancelled wait for the standby leaves the commit visible: patroni/patroni#1412.
        event = self.event(2)
        buyer = self.buyer(event)
        cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
        with frozen([self.inventory.standby.pid]), ThreadPoolExecutor(1) as pool:
            # The edge retries at the second instance, which finds the first one's hold.
            buyer.send("hold_seats", seats=["A-1-1"], key="one")
            response = pool.submit(buyer.receive)
            wait_until("the edge responds", lambda: not self.inventory.query(cancel) and response.done())
            self.assertEqual(response.result()["code"], "unavailable")
        self.assertEqual(buyer.hold(seats=["A-1-1"], key="one")["code"], "ok")
        event.await_states("ha")

    def test_a_refunded_order_stays_refunded(self) -> None:
        # A saga accepted a step after it had been compensated: apache/camel#9344.
        event = self.event(1, hold_seconds=1)
        buyer, other = self.buyer(event), self.buyer(event)
        held = buyer.hold(quantity=1)
        wait_until("the hold has expired", lambda: other.hold(quantity=1)["code"] == "ok")
        order = {"event": self.key_of(event.id), "hold": held["hold_id"], "buyer": buyer.user}
        settled = self.orders.query(
            "BEGIN; SELECT place_orders(:'all'); SELECT settle_orders(:'all'); SELECT settle_orders(:'all'); COMMIT",
            all=json.dumps([{**order, "reference": "late", "answer": "hold_expired"}]),
        )
        subjects = [[row["subject"] for row in json.loads(value)["rows"]] for (value,) in settled]
        self.assertEqual(subjects, [["sale.sell"], ["sale.refund"], []])
        # The command reaches the inventory only now.
        self.side.settle()
        self.assertEqual(buyer.confirm(held)["code"], "hold_expired")
        state = self.inventory.query("SELECT state FROM holds WHERE hold = :'id'", id=held["hold_id"])
        self.assertEqual(state, [["expired"]])

    def test_a_saga_whose_command_was_lost_completes(self) -> None:
        event = self.event(1)
        buyer = self.buyer(event)
        self.orders.query(
            """INSERT INTO orders (event, hold, buyer, payment_reference, sent_at)
               VALUES (:'event', :'hold', :'buyer', 'lost', now() - interval '1 minute')""",
            event=str(self.key_of(event.id)),
            hold=buyer.hold(quantity=1)["hold_id"],
            buyer=buyer.user,
        )
        self.side.settle()
        self.assertEqual(self.side.tickets_by_section("lost"), {"A": 1})

    def test_the_sweeper_forgets_only_unsold_holds(self) -> None:
        buyer = self.buyer(event := self.event(3))
        buyer.confirm(buyer.hold(seats=["A-1-1"]))
        buyer.release(buyer.hold(seats=["A-1-2"]))
        buyer.hold(seats=["A-1-3"])
        self.inventory.query("UPDATE holds SET expires_ms = 0, sweep_ms = 0 WHERE buyer = :'id'", id=buyer.user)
        states = "SELECT state FROM holds WHERE buyer = :'id'"
        wait_until("only the sold hold is left", lambda: self.inventory.query(states, id=buyer.user) == [["sold"]])
        event.await_states("saa")
