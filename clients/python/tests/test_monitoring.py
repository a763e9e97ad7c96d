"""Windows, slow requests and findings."""

import asyncio
import time

import vicinal


def test_a_window_shows_the_calls_once_their_second_has_ended() -> None:
    with vicinal.local(settings={"search.profile_machine": False}) as db:
        for _ in range(3):
            db.aliases()

        def calls() -> int:
            windows = db.windows(60)["total"]
            rpcs = (rpc for window in windows for rpc in window["rpcs"])
            return sum(rpc["requests"] for rpc in rpcs if rpc["rpc"] == "Collections.ListAliases")

        end = time.monotonic() + 10
        while calls() < 3 and time.monotonic() < end:
            time.sleep(0.1)
        assert calls() == 3
        answer = db.windows(4, step_s=2)
        assert (len(answer["nodes"]), answer["silent"]) == (1, [])
        assert {window["span_s"] for window in answer["total"]} == {2}


def test_a_fresh_server_has_no_slow_request_and_no_finding() -> None:
    with vicinal.local(settings={"search.profile_machine": False}) as db:
        assert db.slow(5)["entries"] == []
        assert db.findings()["findings"] == []

        async def ask() -> list[object]:
            async with vicinal.connect_async(db.address) as other:
                answers = [await other.windows(), await other.slow(), await other.findings()]
            return [answer["silent"] for answer in answers]

        assert asyncio.run(ask()) == [[], [], []]
