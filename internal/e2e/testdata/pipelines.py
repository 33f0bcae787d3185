"""Uses the default pipelines of redis-py, which are transactions. TestProgramRedisApplications reads the output.

pipelines.py --refused ADDRESS   checks a cluster without the property non_atomic_multi
pipelines.py ADDRESS...          runs rounds at all members until SIGTERM, and then verifies its ledger
"""
import itertools
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import redis

HOUR = 3600


def connect(address: str) -> redis.Redis:
    return redis.Redis.from_url(f"redis://{address}", decode_responses=True)


def check_refused(client: redis.Redis) -> None:
    assert client.pipeline().incr("rate").expire("rate", HOUR).execute() == [1, True]
    try:
        client.pipeline().incr("rate").set("other", "x").execute()
    except redis.exceptions.ExecAbortError as error:
        assert "non_atomic_multi" in str(error), error
    else:
        raise AssertionError("a transaction with two keys was accepted")
    assert client.mget("rate", "other") == ["1", None]


class Shop:
    """Records each order under its own key, in a set, and in two totals that must stay equal."""

    def __init__(self) -> None:
        self.numbers = itertools.count()
        self.ledger: list[int] = []
        self.stopped = threading.Event()

    def order(self, client: redis.Redis) -> None:
        n = next(self.numbers)
        pipe = client.pipeline()
        pipe.hset(f"order:{n}", mapping={"item": f"item{n}"}).expire(f"order:{n}", HOUR).sadd("orders", n)
        pipe.hincrby("totals", "debit").hincrby("totals", "credit")
        *written, debit, credit = pipe.execute()
        assert written == [1, True, 1] and debit == credit, (written, debit, credit)
        self.ledger.append(n)

    def work(self, member: int, client: redis.Redis) -> None:
        while not self.stopped.is_set():
            try:
                self.order(client)
                line = f"ok {member}\n"
            except redis.RedisError as error:
                line = f"{error}\nfailed {member}\n"
            os.write(1, line.encode())
            time.sleep(0.1)

    def verify(self, client: redis.Redis, attempts: int) -> None:
        pipe = client.pipeline().smembers("orders").hmget("totals", "debit", "credit")
        for n in self.ledger:
            pipe.hget(f"order:{n}", "item").ttl(f"order:{n}")
        orders, (debit, credit), *rest = pipe.execute()
        assert orders >= set(map(str, self.ledger))
        assert debit == credit and len(self.ledger) <= int(debit) <= attempts, (debit, credit, len(self.ledger))
        assert rest[::2] == [f"item{n}" for n in self.ledger]
        assert all(0 < ttl <= HOUR for ttl in rest[1::2]), rest


def check_large(client: redis.Redis) -> None:
    keys, each = 1000, 20
    pipe = client.pipeline()
    for n in range(keys * each):
        pipe.incr(f"bulk:{n % keys}")
    assert pipe.execute() == [n // keys + 1 for n in range(keys * each)]


def main(args: list[str]) -> None:
    if args[0] == "--refused":
        check_refused(connect(args[1]))
        return
    clients, shop = [connect(address) for address in args], Shop()
    signal.signal(signal.SIGTERM, lambda *_: shop.stopped.set())
    with ThreadPoolExecutor(len(clients)) as pool:
        workers = [pool.submit(shop.work, member, client) for member, client in enumerate(clients)]
        for worker in workers:
            worker.add_done_callback(lambda _: shop.stopped.set())  # A failed assertion ends the others.
    for worker in workers:
        worker.result()
    attempts = next(shop.numbers)
    for client in clients:
        shop.verify(client, attempts)
    check_large(clients[0])
    print(f"verified {len(shop.ledger)} acknowledged rounds")


main(sys.argv[1:])
